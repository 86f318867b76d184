#!/usr/bin/env bash
# Puts the files of a small Debian of this machine's release into DIR, unless they are there. It needs root and mmdebstrap.
# Usage: debian-root.sh DIR PACKAGE...
set -euo pipefail
dir=$1
shift
[ ! -d "$dir" ] || exit 0
echo "debian: installing $* into $dir"
mkdir -p "$(dirname "$dir")"
trap 'rm -rf --one-file-system "$dir.partial"' EXIT
# Its mounts end with the namespace, also after a failure.
unshare --mount mmdebstrap --quiet --mode=root --variant=apt --include="$*" "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$dir.partial" </dev/null
mv "$dir.partial" "$dir"
