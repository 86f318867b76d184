package node

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// separateValues allows blob files if the stored registry has their format, and reports whether it has done so. The format in memory is
// not enough: after a crash, an earlier release could still start on this directory.
func (n *Node) separateValues() bool {
	if !n.worker.core.Format().Has(format.SeparatedValues) {
		return false
	}
	stored, err := registry.Read(n.store, registry.CopyKey)
	if err != nil || stored == nil || !stored.Settings().Has(format.SeparatedValues) { // the scrub rewrites a damaged one
		return false
	}
	return n.store.SeparateValues() == nil // a store that fails stops the node
}
