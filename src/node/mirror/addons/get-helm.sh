#!/bin/sh
# kubedrill's stand-in for Helm's installer. It links to the Helm that the lab has.
set -e
helm=/usr/local/lib/kubedrill/bin/helm
target=${HELM_INSTALL_DIR:-/usr/local/bin}/helm

if [ ! -x $helm ]; then
  echo "Helm can't be installed: the lab has no internet access, and doesn't" >&2
  echo 'declare Helm. Its author can add tools = ["helm"] to [lab].' >&2
  exit 1
fi
if [ "$(readlink -f "$target")" != "$(readlink -f $helm)" ]; then
  if [ -w "${target%/*}" ] || [ "$USE_SUDO" = false ]; then sudo=; else sudo=sudo; fi
  $sudo ln -sf $helm "$target"
fi
echo "Helm $($helm version --short) is installed as $target."
echo "The lab has no other version, so this script ignores its options."
