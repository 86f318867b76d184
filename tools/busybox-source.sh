#!/usr/bin/env bash
# Puts the sources of the binaries that busybox.sh has got into DIR/ARCH/source: those of BusyBox, and of the C library in it.
# Their licences ask for them beside every copy that is passed on. It installs nothing, and needs no root.
# Usage: busybox-source.sh DIR ARCH...
set -euo pipefail
shopt -s nullglob
out=$1
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/sources"
for list in /etc/apt/*.list /etc/apt/sources.list.d/*.{list,sources}; do
  sed -E '/^deb-src/d; s/^deb\s/deb-src /; s/^Types:.*/Types: deb-src/' "$list" >"$work/sources/${list##*/}"
done
apt=(apt-get -qq -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work/sources" -o "Dir::State::Lists=$work/lists"
  -o "Dir::Cache=$work" -o APT::Sandbox::User="$(id -un)")
for arch in "$@"; do
  [ ! -e "$out/$arch/source" ] || continue
  field() { sed -n "/^$1: /{s///p;q}" "$out/$arch/LICENSE"; }
  version=$(field Version)
  read -ra libraries <<<"$(field Built-Using | sed -E 's/ \(= ([^)]*)\),?/=\1/g')"
  mkdir "$work/$arch"
  # A package that was only built again has +bN after the version of its source.
  (cd "$work/$arch" && "${apt[@]}" update && "${apt[@]}" source --download-only --only-source "busybox=${version%+b[0-9]*}" "${libraries[@]}") ||
    { echo "busybox: no sources; if Debian has replaced this version, delete $out and try again" >&2 && exit 1; }
  mv "$work/$arch" "$out/$arch/source"
done
