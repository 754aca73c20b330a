grep -qx 3 /root/sold
