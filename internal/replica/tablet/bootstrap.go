package tablet

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// BootstrapAll is like Bootstrap for a group that begins with several voters. Each of their nodes applies the Write. The
// simulator uses it to begin with hundreds of nodes.
func BootstrapAll(tablet uint32, slots slot.Range, voters []ident.NodeID, time int64, f format.Number) *kv.Write {
	h := head{applied: kv.Position{Index: 1, Term: 1}, state: statemachine.NewState(slots, time)}
	h.state.RaiseFormat(f)
	h.descriptor = Descriptor{Epoch: 1, NextID: uint64(len(voters)) + 1}
	for i, node := range voters {
		h.descriptor.Replicas = append(h.descriptor.Replicas, Replica{ID: uint64(i) + 1, Node: node, Role: Voter})
	}
	w := Bootstrap(tablet, slots, voters[0], time, f)
	w.State = []kv.Op{{Kind: kv.Set, Key: headKey(tablet), Value: h.append(nil)}}
	return w
}
