# shellcheck shell=bash disable=SC2154
publish_redis redis:7
mkdir -p shop/templates
echo '{apiVersion: v2, name: shop, version: 1.0.0}' >shop/Chart.yaml
sed 's/menu/"{{ .Release.Name }}"/' www/menu.yaml >shop/templates/menu.yaml
helm package shop -d www
helm repo index www
helm push www/shop-1.0.0.tgz oci://registry-1.docker.io/bitnamicharts
git init -q repo
git -C repo -c user.name=Ada -c user.email=ada@site.example commit -q --allow-empty -m 'the first'
"$debian/fcgiwrap" -s unix:git.sock &
printf '%s\n' 'Port 3128' 'Listen 127.0.0.1' 'Timeout 600' 'BasicAuth ada word' "LogFile \"$PWD/proxy.log\"" >proxy.conf
"$debian/tinyproxy" -d -c proxy.conf &
until_ok 'test -S git.sock && : </dev/tcp/127.0.0.1/3128'

journey() {
  scripted playground --online --workers 0 --network ptp <<'END'
kubectl taint node controlplane node-role.kubernetes.io/control-plane-
crictl pull redis:7
kubectl run db --image=redis:7
# The built-in Redis has no Lua.
eventually 'kubectl exec db -- redis-cli eval "return 6*7" 0 | grep -x 42'
kubectl apply -f https://site.example/moved
[ "$(curl -s -w '%{http_code}' https://site.example/moved)" = 302 ]
helm repo add site https://site.example
helm install classic site/shop
helm install oci oci://registry-1.docker.io/bitnamicharts/shop --version 1.0.0
kubectl get configmap menu classic oci
git clone https://site.example/repo
git -C repo log | grep 'the first'
getent hosts web.default && exit 1
true
END
}
journey
kubedrill downloads list | grep https://site.example/shop-1.0.0.tgz
kubedrill downloads clear
[ "$(kubedrill downloads list --format json)" = '[]' ]

export HTTPS_PROXY=http://ada:word@127.0.0.1:3128
journey
for host in site.example registry-1.docker.io; do grep -q "CONNECT $host:443" proxy.log; done
scripted playground --online --control-planes 0 --etcd 1 <<'END'
fails 'local or private' curl -f 'https://evil.example/go?https://intranet.example/'
fails 'without TLS' curl -f http://site.example/menu.yaml
END
unset HTTPS_PROXY

stop_servers
echo '127.0.0.1 localhost' >hosts
journey

scripted playground --workers 0 <<'END'
for command in 'kubectl apply -f' 'curl -f' wget; do
  fails --online $command https://site.example/moved
  fails --online $command https://github.com/a/b
done
fails --online crictl pull mongo
END
