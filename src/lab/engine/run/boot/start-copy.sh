# Waits until everything in a copy is as ready as it was in the original; see suspend.sh.
export KUBECONFIG=/etc/kubernetes/super-admin.conf
await_apis
for condition in Ready Available; do
  file=$was_ready$condition
  [ ! -s "$file" ] || kubectl wait --for=condition=$condition --timeout=300s -f "$file" >/dev/null || exit
  rm "$file"
done
