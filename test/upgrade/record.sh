#!/usr/bin/env bash
# Records the log of format 1 again, with the code of its release. The same recorder writes the same file.
# Further arguments go to the recorder: `--show lua` prints the commands and replies of that chapter.
set -euo pipefail
root=$(git -C "$(dirname "$0")" rev-parse --show-toplevel)
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
git -C "$root" archive 5870921 go.mod go.sum internal | tar -x -C "$tree"
cp -r "$root/test/upgrade/testdata/recorder" "$tree/recorder"
GOARCH=amd64 GOAMD64=v1 go -C "$tree" run -trimpath ./recorder \
	--out "$root/internal/replica/statemachine/testdata/format1.log.gz" "$@"
