# kubedrill in a container. book/src/install.md says how to run it.
#
# Labs need user namespaces with their own mounts and /proc.
# Docker's seccomp and AppArmor profiles forbid those, and so does the kernel while parts of
# /proc are masked. No privileges are needed: kubedrill runs as an ordinary user.
#
# The Job of `kubedrill grade --print-job` relies on this image's user ID and KUBEDRILL_HOME.

ARG BASE=debian:trixie-slim

FROM rust:1-slim-trixie AS build
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates curl help2man python3 \
 && useradd --create-home build \
 && install --directory --owner=build /home/build/kubedrill
USER build
WORKDIR /home/build/kubedrill
COPY --chown=build . .
RUN .ci/xterm /home/build/xterm \
 && KUBEDRILL_XTERM=/home/build/xterm cargo build --release --locked --bin kubedrill \
 && .ci/debian/package target/release/kubedrill kubedrill.deb

# `--build-context package=DIR` takes DIR/kubedrill.deb instead of compiling, as .ci/release does.
FROM scratch AS package
COPY --from=build /home/build/kubedrill/kubedrill.deb /

FROM $BASE
# The package brings the tools that students use on the nodes.
RUN --mount=type=bind,from=package,target=/package \
    apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
      /package/kubedrill.deb libcap2-bin tini \
 && apt-get clean \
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
