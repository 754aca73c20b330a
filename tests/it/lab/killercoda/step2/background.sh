/root/count >/root/shelf
