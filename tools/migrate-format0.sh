#!/usr/bin/env bash
# Copies the data of a stopped cluster of format 0 (commit 6c19df5) into a running cluster of today, with its expiries.
# It serves copies of the directories on loopback with the binary of that commit, and runs `quord import --from`.
set -euo pipefail

usage() {
	cat <<'END'
Usage: tools/migrate-format0.sh --to HOST:PORT [flags] DIR...

DIR...               the data directories of all old nodes, which must be stopped; they are only read
--to HOST:PORT       a node of the new cluster; its password is taken from QUORD_PASSWORD
--quord FILE         today's binary (default bin/quord)
--old-quord FILE     the binary of 6c19df5 (default: built from the history of this repository)
--wait SECONDS       how long the old nodes may need to serve all keys (default 300)

The copies need as much room in TMPDIR (default /tmp) as the directories take. The script can be run again.
END
}

fail() {
	echo "migrate-format0: $1" >&2
	exit "${2:-1}"
}

root=$(cd "$(dirname "$0")/.." && pwd)
to='' quord=$root/bin/quord old='' patience=300 dirs=()
while (($#)); do
	case $1 in
	--to | --quord | --old-quord | --wait)
		(($# > 1)) || fail "$1 needs a value" 2
		case $1 in
		--to) to=$2 ;;
		--quord) quord=$2 ;;
		--old-quord) old=$2 ;;
		--wait) patience=$2 ;;
		esac
		shift
		;;
	-h | --help) usage && exit ;;
	-*) fail "unknown flag $1; --help lists the flags" 2 ;;
	*) dirs+=("$1") ;;
	esac
	shift
done
[[ -n $to && ${#dirs[@]} -gt 0 ]] || fail "--to and at least one directory are needed; see --help" 2
[[ $patience =~ ^[1-9][0-9]*$ ]] || fail "--wait $patience: want a number of seconds" 2
command -v "$quord" >/dev/null || fail "$quord is missing: run \`make build\`, or give --quord"
[[ -z $old ]] || command -v "$old" >/dev/null || fail "--old-quord: $old is missing"

for i in "${!dirs[@]}"; do
	dir=${dirs[i]}
	[[ -f $dir/node.key && -f $dir/store/FORMAT ]] || fail "$dir is no data directory of a node: it needs node.key and store/FORMAT"
	for other in "${dirs[@]:0:i}"; do
		! cmp -s "$other/node.key" "$dir/node.key" || fail "$other and $dir belong to the same node"
	done
	# The copy of a running node would be incomplete, and would compete with the original.
	if [[ -r /proc/locks && -f $dir/store/LOCK ]] && grep -qE " [0-9a-f]+:[0-9a-f]+:$(stat -c %i "$dir/store/LOCK") " /proc/locks; then
		fail "$dir is in use: stop all old nodes first"
	fi
done
"$quord" status --addr "$to" >&2 || fail "the new cluster at $to must be running and healthy"

work=$(mktemp -d "${TMPDIR:-/tmp}/quord-migrate-XXXXXX")
pids=()
finish() {
	if ((${#pids[@]})); then
		kill -KILL "${pids[@]}" 2>/dev/null || true
		wait "${pids[@]}" 2>/dev/null || true
	fi
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 1' INT TERM

if [[ -z $old ]]; then
	echo "building commit 6c19df5" >&2
	old=$work/quord
	mkdir "$work/source"
	git -C "$root" archive 6c19df5 go.mod go.sum cmd internal | tar -x -C "$work/source" ||
		fail "the history of $root lacks commit 6c19df5: run \`git fetch --unshallow\`, or give --old-quord"
	go -C "$work/source" build -trimpath -o "$old" ./cmd/quord
fi

# await runs a command until it succeeds, while all old nodes run. It fails after --wait seconds.
await() {
	local deadline=$((SECONDS + patience)) i
	until "$@"; do
		for i in "${!pids[@]}"; do
			kill -0 "${pids[i]}" 2>/dev/null || fail "the binary of 6c19df5 cannot serve ${dirs[i]}: $(tail -n 3 "$work/$i.log")"
		done
		((SECONDS < deadline)) || return 1
		sleep 0.2
	done
}

# The old nodes get new addresses, and find each other by --join. `env -i` keeps QUORD_ variables away from them.
peers='' source=''
for i in "${!dirs[@]}"; do
	echo "serving a copy of ${dirs[i]}" >&2
	mkdir "$work/$i"
	tar -c -C "${dirs[i]}" --exclude 'BALLAST*' node.key store | tar -x -C "$work/$i"
	: >"$work/$i.log"
	env -i "$(command -v "$old")" serve --dir "$work/$i" --addr 127.0.0.1:0 --peer-addr 127.0.0.1:0 --http-addr '' --memory 256MiB \
		${peers:+--join "$peers"} >>"$work/$i.log" 2>&1 &
	pids+=($!)
	await grep -q '^quord: clients ' "$work/$i.log" || fail "the copy of ${dirs[i]} does not start: $(tail -n 3 "$work/$i.log")"
	read -r client peer < <(sed -n 's/^quord: clients \([^,]*\), peers \([^,]*\),.*/\1 \2/p' "$work/$i.log")
	peers+=${peers:+,}$peer source=${source:-$client}
done
clusters=$(sed -n 's/^quord: clients .*, cluster //p' "$work"/*.log | sort -u | wc -l)
((clusters == 1)) || fail "the directories belong to $clusters different clusters"

available() {
	env -i "$(command -v "$old")" status --addr "$source" --json >"$work/status" 2>&1 || true
	grep -q '"unavailable": *0[,}]' "$work/status"
}
await available || fail "some keys are not served after $patience s, so nothing was copied; give the directories of all nodes. The old cluster says: $(cat "$work/status")"

"$quord" import --from "redis://$source" --addr "$to"
