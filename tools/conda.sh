#!/usr/bin/env bash
# Installs a package of conda-forge into bin/tools/NAME, for a program that Debian lacks. Usage: conda.sh NAME VERSION PACKAGE [PIN...]
# A PIN, such as python=3.12, chooses the version of a package that it depends on.
# Without micromamba, or without the package, it prints a SKIP line for tools/stages and succeeds: `make check` then lists the
# check as skipped, and `make soak` or `make release-check` fails.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

name=$1 version=$2 package=$3
dir=$PWD/bin/tools/$name
! compgen -G "$dir/conda-meta/$package-$version[.-]*.json" >/dev/null || exit 0

skip() {
  echo "SKIP the checks with $name: $1"
  rm -rf "$dir"
  exit 0
}
command -v micromamba >/dev/null || skip "micromamba is not installed"
mkdir -p bin/tools
rm -rf "$dir"
echo "$name: installing $package $version with micromamba"
if ! said=$(timeout 300 micromamba create --yes --prefix "$dir" --override-channels --channel conda-forge "$package=$version" "${@:4}" 2>&1); then
  reason=$(grep -m 1 -A 2 -E '^(error|critical)' <<<"$said" | tr -s ' \n' ' ' || true)
  skip "micromamba could not install it: ${reason:-no result within 300 s}"
fi
