# Write the word.
echo "$word" >/tmp/second
