ll -d /root >/dev/null && k get namespace default -o name
alias where='echo "$HOSTNAME:$PWD"'
where
echo "alias kept='echo kept'" >>~/.bashrc; source ~/.bashrc
kept
ssh node01 true
cat; read -r line || echo no input
no-such-command

ssh node01
cd /tmp; ssh controlplane true
sudo -i
echo "$HOSTNAME:$PWD"; cat
no-such-command
exit
eventually 'll -d . >/dev/null'
echo "$HOSTNAME:$PWD"
exit 3
echo "status $?"; where
ssh nowhere
echo on the wrong node
exit
ssh node01 <<END | tr a-z A-Z
ssh controlplane k get namespace default -o name
echo $HOSTNAME \$HOSTNAME
END
eventually 'k -n kube-system exec etcd-controlplane -- sh -c :'
k -n kube-system exec -it etcd-controlplane -- sh
read -r line
[ -e /etc/kubernetes/admin.conf ] || echo in the container
exit

k() { kubectl "$@"; }
k create configmap a --from-literal=b=old
for editor in 'vi a' 'sudo vi a' 'ssh node01 vi a' 'k edit cm a' 'sudo systemctl edit kubelet'; do
  said=$($editor 2>&1) || echo "$said"
done | grep -c 'needs a terminal'
KUBE_EDITOR='sed -i s/old/new/' k edit configmap a

[ $EUID = 0 ] || sudo -i
[ "${BASH_SOURCE[0]}" = "$0" ] && cd "$(dirname "$0")" && where >/dev/stdout
ssh node01
hostname && exit
ssh node01
ssh controlplane
false && exit
echo on the wrong node
exit
hostname

enter() { ssh node01; }
enter
echo on the wrong node
