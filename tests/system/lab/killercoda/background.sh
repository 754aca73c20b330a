kubectl create namespace bakery
touch /tmp/ready
