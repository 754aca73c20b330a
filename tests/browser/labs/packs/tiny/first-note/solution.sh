# Write the word.
echo "$word" >/tmp/first
