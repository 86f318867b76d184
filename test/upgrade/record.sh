#!/usr/bin/env bash
# Records the log of a format again, with the code of its release. The same recorder writes the same file.
# Usage: record.sh FORMAT [--show CHAPTER], where `--show lua` prints the commands and replies of that chapter.
set -euo pipefail
format=${1-}
case $format in
  1) commit=5870921 ;;
  2) commit=c1f0669a ;;
  3) commit=934b3168 ;;
  4) commit=a4f2ccf9 ;;
  5) commit=a21e93cd ;;
  6) commit=fbdd9260 ;;
  7) commit=4ec4c8ae ;;
  *) echo "record: the format is '$format': want 1 to 7" >&2 && exit 2 ;;
esac
shift
root=$(git -C "$(dirname "$0")" rev-parse --show-toplevel)
recorder=$root/test/upgrade/testdata/recorder
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
git -C "$root" archive "$commit" go.mod go.sum internal | tar -x -C "$tree"
mkdir "$tree/recorder"
cp -r "$recorder"/*.go "$recorder/format$format"/*.go "$recorder/cases" "$tree/recorder"
if [[ $format == 1 ]]; then # its packages are not in the folders of their layers
  sed -i -E 's#/internal/(base|redis|replica|storage)/#/internal/#' "$tree"/recorder/*.go
fi
if ((format >= 3 && format <= 6)); then cp "$recorder"/from3to6/*.go "$tree/recorder"; fi
for since in 2 3 4 5 6; do
  if ((format >= since)); then cp "$recorder/since$since"/*.go "$tree/recorder"; fi
done
GOTOOLCHAIN=go1.26.8 GOARCH=amd64 GOAMD64=v1 go -C "$tree" run -trimpath ./recorder \
	--out "$root/internal/replica/statemachine/testdata/format$format.log.gz" "$@"
