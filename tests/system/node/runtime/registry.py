"""A registry on 127.0.0.1:5000 with stand-ins for critest's images, made of Debian's programs."""

import functools, hashlib, http.server, io, json, re, shutil, subprocess, tarfile

OCI = "application/vnd.oci.image."
USERS = {
    "user-uid": "1002",
    "user-username": "www-data",
    "user-uid-group": "1003:1004",
    "user-username-group": "www-data:1004",
    "predefined-group": "1000",
}
PASSWD = """root:x:0:0::/root:/bin/sh
www-data:x:33:33::/:/bin/sh
default-user:x:1000:1000::/:/bin/sh
nobody:x:65534:65534::/:/bin/sh
"""
GROUP = "root:x:0:\nnogroup:x:65534:\ngroup-defined-in-image:x:50000:default-user\n"
NGINX = "daemon off; events {} http { access_log off; server { listen %d; root /www; } }"
blobs = {"": b"{}"}  # The answer to /v2/.


def blob(kind, data):
    digest = "sha256:" + hashlib.sha256(data).hexdigest()
    blobs[digest] = data
    return {"mediaType": OCI + kind, "digest": digest, "size": len(data)}


def program(name):
    path = shutil.which(name)
    libraries = re.findall(r"/\S+", subprocess.check_output(["ldd", path], text=True))
    sources = {"bin/" + name: path} | {library[1:]: library for library in libraries}
    return {name: open(path, "rb").read() for name, path in sources.items()}


def layer(files, mode=0o755, applets=()):
    """A name that ends in a slash is a directory. Applets are hard links to busybox."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(data), mode
            entry.type = tarfile.DIRTYPE if name.endswith("/") else tarfile.REGTYPE
            tar.addfile(entry, io.BytesIO(data))
        for name in applets:
            entry = tarfile.TarInfo("bin/" + name)
            entry.type, entry.linkname, entry.mode = tarfile.LNKTYPE, "bin/busybox", mode
            tar.addfile(entry)
    return blob("layer.v1.tar", out.getvalue())


@functools.cache
def base():
    files = {"etc/passwd": PASSWD.encode(), "etc/group": GROUP.encode(), "www/index.html": b"hi"}
    files |= dict.fromkeys(["tmp/", "run/", "var/run/", "var/lib/nginx/", "var/log/nginx/"], b"")
    files |= program("busybox") | program("pgrep") | program("ipcs")
    applets = subprocess.check_output(["busybox", "--list"], text=True).split()
    return layer(files, applets=[name for name in applets if "bin/" + name not in files])


@functools.cache
def manifest(name, tag):
    layers, command = [base()], ["sh"]
    if "nginx" in name:
        config = NGINX % (12003 if "hostnet" in name else 80)
        config = "pid /var/run/nginx.pid; " + config
        layers.append(layer(program("nginx") | {"etc/nginx/nginx.conf": config.encode()}))
        command = ["nginx"]
    elif name == "httpd":
        command = ["sh", "-c", "echo httpd; exec httpd -f -h /www"]
    elif name == "nonewprivs":
        layers.append(layer(program("id"), mode=0o4755))
        command = ["sh", "-c", "echo Effective uid: $(/bin/id -u)"]
    elif name == "pause":
        layers.append(layer({"pause": b'#!/bin/sh\n[ "$1" ] || exec sleep 1d\n'}))
        command = ["/pause"]
    config = {
        "os": "linux",
        "architecture": subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip(),
        "author": name + (tag if name == "tag" else ""),
        "config": {"Cmd": command, "Env": ["PATH=/bin"], "User": USERS.get(name, "")},
        "rootfs": {"type": "layers", "diff_ids": [one["digest"] for one in layers]},
    }
    config = blob("config.v1+json", json.dumps(config).encode())
    top = {"schemaVersion": 2, "mediaType": OCI + "manifest.v1+json", "config": config, "layers": layers}
    return blob("manifest.v1+json", json.dumps(top).encode())["digest"]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        name, _, key = self.path.split("?")[0].split("/")[-3:]
        if key and not key.startswith("sha256:"):
            key = manifest(name.removeprefix("test-image-"), key)
        if key not in blobs:
            return self.send_error(404)
        self.send_response(200)
        self.send_header("Content-Type", OCI + "manifest.v1+json")
        self.send_header("Content-Length", len(blobs[key]))
        self.send_header("Docker-Content-Digest", key)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(blobs[key])

    do_HEAD = do_GET


http.server.ThreadingHTTPServer(("127.0.0.1", 5000), Handler).serve_forever()
