#!/usr/bin/env bash
# Runs a command while other processes keep all processors busy, and sync writes to the disk of the temporary directory.
# Usage: under-load.sh COMMAND...
set -euo pipefail

file=$(mktemp)
trap 'rm -f "$file"; wait' EXIT
busy() { [[ -e $file ]] && kill -0 $$ 2>/dev/null; } # so the load also ends if this script is killed
for _ in $(seq "$(nproc)"); do
  while busy; do :; done &
done
while busy; do
  dd if=/dev/zero of="$file" bs=1M count=4 conv=fsync,nocreat status=none 2>/dev/null || true
  sleep 0.2
done &
"$@"
