# kubedrill in a container. This file has not been built with Docker or Podman yet.
#
#   docker build -t kubedrill -f Containerfile .
#   docker run -it --rm -p 127.0.0.1:7680:7680 --security-opt seccomp=unconfined \
#     --security-opt apparmor=unconfined --security-opt systempaths=unconfined kubedrill
#
# That starts the desk and prints its URL. Arguments run another command, such as `start LAB`.
#
# Labs need user namespaces with their own mounts and /proc.
# Docker's seccomp and AppArmor profiles forbid those, and so does the kernel while parts of
# /proc are masked. No privileges are needed: kubedrill runs as an ordinary user.
#
# The Job of `kubedrill grade --print-job` relies on this image's user ID and KUBEDRILL_HOME.

FROM docker.io/library/rust:1-slim-trixie AS build
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates curl \
 && useradd --create-home build \
 && install --directory --owner=build /home/build/kubedrill
USER build
WORKDIR /home/build/kubedrill
COPY --chown=build . .
RUN .ci/xterm /home/build/xterm \
 && KUBEDRILL_XTERM=/home/build/xterm cargo build --release --locked --bin kubedrill

# The release workflow replaces this stage with its own binary and licence texts, by
# `--build-context program=DIR`.
FROM scratch AS program
COPY --from=build /home/build/kubedrill/target/release/kubedrill /usr/local/bin/

FROM docker.io/library/debian:trixie-slim
# Tools for students: the nodes use the programs in this image.
RUN apt-get update \
 && apt-get install --yes --no-install-recommends \
      bash-completion ca-certificates curl iproute2 iputils-ping jq less libcap2-bin man-db \
      nano openssl procps tini tmux uidmap vim \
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
COPY --from=program /usr/ /usr/
# Some labs need Helm. `--build-arg HELM=no` leaves it out.
ARG HELM=yes
RUN if [ "$HELM" = yes ]; then \
      XDG_CACHE_HOME=/tmp/cache kubedrill tools fetch helm \
      && install /tmp/cache/kubedrill/tools/helm-*/helm /usr/local/bin/ \
      && rm -r /tmp/cache; \
    fi
ENV KUBEDRILL_HOME=/var/lib/kubedrill LANG=C.UTF-8
# To resume labs in a later container, use `-v kubedrill:/var/lib/kubedrill`.
VOLUME /var/lib/kubedrill
USER drill
WORKDIR /home/drill
EXPOSE 7680
ENTRYPOINT ["tini", "--", "kubedrill"]
# A published port leads to the container's own address, not to its loopback address.
CMD ["desk", "--listen", "0.0.0.0", "--port", "7680", "--no-open"]
