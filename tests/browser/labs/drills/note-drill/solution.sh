# Write the word.
echo "$word" >/tmp/quick
