[ -z "$(kubectl get node controlplane -o go-template='{{range .spec.taints}}{{.key}}{{end}}' | grep role)" ] || exit
[ "$(./count)" = 3 ] || { printf '\033[31mthere is no bread\033[0m\n---\n'; exit 1; }
