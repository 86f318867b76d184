#!/usr/bin/env bash
# Runs `go test` for an architecture: natively if this processor can run the tests, and otherwise under Debian's qemu-user.
# Usage: other-processor.sh arm64|amd64 go test ARGUMENT...
set -euo pipefail

export GOARCH=$1 CGO_ENABLED=0
shift
case $GOARCH in
  arm64) qemu=qemu-aarch64 features=asimd ;;
  amd64) qemu=qemu-x86_64 features=avx2 ;;
  *) echo "other-processor: $GOARCH is neither arm64 nor amd64" >&2 && exit 2 ;;
esac
if grep -qsw "$features" /proc/cpuinfo; then
  exec "$@"
fi
"$(dirname "${BASH_SOURCE[0]}")/debian-packages.sh" "$qemu=qemu-user"
exec "$@" -exec "$qemu"
