#!/usr/bin/env bash
# For amd64, Go 1.27.5 can lose the upper half of `c.wide` in `uint64(narrow) >= c.wide`, if a call lies between the comparison and its use.
# Its rules in AMD64splitload.rules give the loaded value the type of the other operand. Inlining decides where that happens.
#
# This builds a copy of the compiler that names such places, and fails if the product has one. Mend it by giving both operands one type.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

pass=$(go env GOROOT)/src/cmd/compile/internal/ssa/flagalloc.go
sed 's/f\.Config\.splitLoad(v)/splitAndCheck(v)/' "$pass" - >"$work/pass.go" <<'GO'
func splitAndCheck(v *Value) bool {
	split := v.Block.Func.Config.splitLoad(v)
	if size := map[Op]int64{OpAMD64CMPQ: 8, OpAMD64CMPL: 4, OpAMD64CMPW: 2}[v.Op]; size > 0 && v.Args[0].Type.Size() < size {
		v.Block.Func.Warnl(v.Pos, "narrow load in %s", v.Block.Func.Name)
	}
	return split
}
GO
echo "{\"Replace\": {\"$pass\": \"$work/pass.go\"}}" >"$work/overlay.json"
go build -overlay "$work/overlay.json" -o "$work/compile" cmd/compile
cat >"$work/tool" <<SH
#!/bin/sh
case \$1 in */compile) shift && exec '$work/compile' "\$@" ;; esac
exec "\$@"
SH
chmod +x "$work/tool"

# The copy has the version of the original, so it needs a cache of its own.
build() { GOCACHE=$work/cache GOARCH=amd64 GOAMD64=v1 CGO_ENABLED=0 go build -toolexec "$work/tool" -o /dev/null "$@" 2>&1; }

cat >"$work/hit.go" <<'GO'
package hit

var Call func()

func Hit(a, b uint32, wide *uint64) bool {
	beyond := uint64(a-b) >= *wide
	Call()
	return beyond
}
GO
if [[ $(build "$work/hit.go") != *'narrow load'* ]]; then
  echo "compiler: the example is not hit. If $(go env GOVERSION) has mended the fault, require it in go.mod, and delete $0" >&2
  exit 1
fi
for profile in off cmd/quord/amd64.pgo; do
  if ! said=$(build -pgo $profile ./cmd/quord) || [[ $said == *'narrow load'* ]]; then
    echo "$said" >&2
    exit 1
  fi
done
echo "compiler: no place is hit"
