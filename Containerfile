# kubedrill in a container. This file has not been built with Docker or Podman yet.
#
#   docker build -t kubedrill -f Containerfile .
#   docker run -it --rm --security-opt seccomp=unconfined --security-opt apparmor=unconfined \
#     --security-opt systempaths=unconfined kubedrill start etcd-backup-restore
#
# Labs need user namespaces with their own mounts and /proc.
# Docker's seccomp and AppArmor profiles forbid those, and so does the kernel while parts of
# /proc are masked. No privileges are needed: kubedrill runs as an ordinary user.
#
# The Job of `kubedrill grade --print-job` relies on this image's user ID and KUBEDRILL_HOME.

FROM docker.io/library/rust:1-slim-trixie AS build
RUN useradd --create-home build
USER build
WORKDIR /home/build/kubedrill
COPY --chown=build . .
RUN cargo build --release --locked --bin kubedrill

FROM docker.io/library/debian:trixie-slim
# Tools for students: the nodes use the programs in this image.
RUN apt-get update \
 && apt-get install --yes --no-install-recommends \
      bash-completion ca-certificates curl iproute2 iputils-ping jq less libcap2-bin man-db \
      nano openssl procps uidmap vim \
 && rm -rf /var/lib/apt/lists/*
# Subordinate IDs for the labs' users. As setuid programs, newuidmap and newgidmap would need more
# capabilities than a container has. The range fits in a container that has only 65,536 IDs.
RUN chmod u-s /usr/bin/newuidmap /usr/bin/newgidmap \
 && setcap cap_setuid=ep /usr/bin/newuidmap \
 && setcap cap_setgid=ep /usr/bin/newgidmap \
 && useradd --uid 1000 --create-home --shell /bin/bash drill \
 && echo drill:2000:60000 >/etc/subuid \
 && echo drill:2000:60000 >/etc/subgid \
 && install --directory --owner=drill --group=drill /var/lib/kubedrill
COPY --from=build /home/build/kubedrill/target/release/kubedrill /usr/local/bin/
ENV KUBEDRILL_HOME=/var/lib/kubedrill LANG=C.UTF-8
# To resume labs in a later container, use `-v kubedrill:/var/lib/kubedrill`.
VOLUME /var/lib/kubedrill
USER drill
WORKDIR /home/drill
ENTRYPOINT ["kubedrill"]
CMD ["list"]
