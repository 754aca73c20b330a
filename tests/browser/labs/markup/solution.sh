# The shell needs quotes around <b>.
echo '<b>bold</b>' >/tmp/note
