#!/usr/bin/env bash
# Puts Debian's static BusyBox, and a file with its licence and source, into DIR/ARCH. It installs nothing, and needs no root.
# Usage: busybox.sh DIR ARCH...
set -euo pipefail
out=$1
shift
command -v apt-get >/dev/null || { echo "busybox: this needs the apt-get of Debian. Without it, Docker builds the image: see deploy/Dockerfile" >&2 && exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for arch in "$@"; do
  [ ! -e "$out/$arch/busybox" ] || continue
  here=$work/$arch
  mkdir -p "$here/lists/partial" "$out/$arch"
  apt=(apt-get -qq -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o "Dir::State::Lists=$here/lists" -o "Dir::Cache=$here"
    -o APT::Sandbox::User="$(id -un)")
  (cd "$here" && "${apt[@]}" update && "${apt[@]}" download busybox-static && dpkg-deb -x ./*.deb files)
  {
    echo "BusyBox is under the GNU GPL 2, and the C library in it under the GNU LGPL 2.1. It is the unchanged binary of this package of Debian."
    echo "The sources of both are in quord_*.busybox-source.tar, among the files of this release of Quord."
    echo
    dpkg-deb -f "$here"/*.deb Package Version Source Built-Using
    echo
    cat "$here/files/usr/share/doc/busybox-static/copyright" /usr/share/common-licenses/{GPL-2,LGPL-2.1}
  } >"$out/$arch/LICENSE"
  cp "$(find "$here/files" -type f -path '*/bin/busybox')" "$out/$arch/busybox"
done
