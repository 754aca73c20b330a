until [ -e /tmp/ready ]; do sleep 0.1; done
