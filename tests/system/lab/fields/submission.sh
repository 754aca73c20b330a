kubectl create cronjob nightly --image=docker.io/library/busybox:1.36 --schedule='0 0 */1 * *' -- date
echo 'C, a' > /root/answer
