#!/usr/bin/env bash
# gofumpt, go vet, staticcheck and a check of types for macOS over every module of the repository, and the checks of the console's pages. Fails with what they say.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

bin=$PWD/bin/tools
mkdir -p "$bin"
go -C tools build -o "$bin/" tool ./typecheck

files=$(git ls-files --cached --others --exclude-standard '*.go')
unformatted=$(xargs -r "$bin/gofumpt" -l <<<"$files")
if [ -n "$unformatted" ]; then
  echo "lint: not formatted as gofumpt does (make fmt mends it):" >&2
  echo "$unformatted" >&2
  exit 1
fi
# In one workspace, the analyzers read the product once, instead of again for each module that imports it.
export GOWORK=$bin/lint.work
rm -f "$GOWORK" && go work init . examples lab test
echo "lint: go vet and staticcheck"
go vet -tags soak work && "$bin/staticcheck" -tags soak work || exit 1
unset GOWORK
(cd tools && go vet ./... && "$bin/staticcheck" ./...)
for module in . examples lab test tools; do
  echo "lint: types for macOS in $module"
  (cd "$module" && GOOS=darwin GOARCH=arm64 CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -tags=soak" "$bin/typecheck")
done
echo "lint: eslint and tsc in the console"
tools/web/lint.sh
echo "lint: clean"
