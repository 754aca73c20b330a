# Removes $flag from the manifest or unit file $item, and ends the server that still has it.
text=$(<"$item")
text=${text/"- $flag"/}
echo "${text/"$flag"/}" >"$item"
case $item in
/etc/systemd/*) systemctl daemon-reload && timeout 10 systemctl restart etcd || true ;;
*) while ps -o args= -C "$(basename "$item" .yaml | cut -c -15)" | grep -qF -e "$flag"; do [ $SECONDS -lt 60 ]; sleep 0.2; done ;;
esac
