# shellcheck shell=bash
publish_redis shop/db:1
write_lab
cat >ada.sh <<'END'
set -e
curl -fsSL https://site.example/moved | grep bread
crictl pull shop/db:1
# A lab keeps its stand-ins.
crictl pull nginx
touch /root/done
END
kubedrill start ./lab --online <ada.sh
# Neither the servers nor the cache help a submission.
kubedrill grade ./lab ada.sh && exit 1
kubedrill downloads pin lab >lab/downloads.lock
kubedrill stop lab

kubedrill downloads clear
fails 'downloads fetch' kubedrill grade ./lab ada.sh
sed -i s/bread/stones/ www/menu.yaml
fails 'has changed' kubedrill downloads fetch ./lab
sed -i s/stones/bread/ www/menu.yaml
kubedrill downloads fetch ./lab
scripted start ./lab --discard <<'END'
fails --online curl -f https://site.example/echo
touch /root/done
END

stop_servers
kubedrill downloads fetch ./lab
kubedrill grade ./lab ada.sh
