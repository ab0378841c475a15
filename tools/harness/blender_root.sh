#!/bin/sh
# Installs Debian with its Blender in the folder $1, whose name is that of the suite. Needs root, debootstrap and 2 GB.
set -eu
root=$1
[ -e "$root/complete" ] && exit
[ "${2:-}" = inside ] || exec unshare --mount sh "$0" "$root" inside

# shellcheck disable=SC2016
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
rm -rf --one-file-system "$root"
debootstrap --variant=minbase "${root##*/}" "$root" "$mirror"
cp /etc/hosts /etc/resolv.conf "$root/etc/"
mount -t proc proc "$root/proc"
DEBIAN_FRONTEND=noninteractive chroot "$root" apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
    blender libgl1 libglx-mesa0 libgl1-mesa-dri libegl1 python3-numpy python3-requests python3-cattr
chroot "$root" apt-get clean
touch "$root/complete"
