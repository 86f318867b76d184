package node

import (
	"cmp"
	"maps"
	"slices"
)

// warnOfIgnored warns of each setting for a new cluster that differs from the parameter of the running one. Users of Redis
// expect a restart to apply their file. But here one node's old file would then evict the keys of all.
func (n *Node) warnOfIgnored(running map[string]string) {
	defaults := map[string]string{"maxmemory": "0", "maxmemory-policy": "noeviction"}
	for _, name := range slices.Sorted(maps.Keys(n.cfg.Parameters)) {
		if given, has := n.cfg.Parameters[name], cmp.Or(running[name], defaults[name]); given != has {
			n.log.Warn("a setting has no effect, because it counts only for a new cluster; CONFIG SET changes the running one",
				"setting", name, "given", given, "cluster", has)
		}
	}
}
