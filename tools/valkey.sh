#!/usr/bin/env bash
# Installs valkey-server from conda-forge into bin/tools/valkey, for the comparison of commands that Debian's redis-server lacks.
# Without micromamba, or without the package, it prints a SKIP line for tools/stages and succeeds: `make test` then lists the
# comparison as skipped, and `make soak` fails.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=9.1
dir=$PWD/bin/tools/valkey
[[ $("$dir/bin/valkey-server" --version 2>/dev/null) != *v="$version".* ]] || exit 0

skip() {
  echo "SKIP the comparison with Valkey: $1"
  rm -rf "$dir"
  exit 0
}
command -v micromamba >/dev/null || skip "micromamba is not installed"
mkdir -p bin/tools
rm -rf "$dir"
echo "valkey: installing valkey-server $version with micromamba"
if ! said=$(timeout 120 micromamba create --yes --prefix "$dir" --override-channels --channel conda-forge "valkey-server=$version" 2>&1); then
  reason=$(grep -m 1 -A 2 -E '^(error|critical)' <<<"$said" | tr -s ' \n' ' ' || true)
  skip "micromamba could not install it: ${reason:-no result within 120 s}"
fi
