package statemachine

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// maxCoordinated is about the most bytes that the coordinator reads or changes for one command.
const maxCoordinated = 64 << 20

// CrossSlotUse counts the commands that use keys of several slots of a tablet together, on one node. After a split, the coordinator
// would have to execute many of them. Any goroutine may use it.
type CrossSlotUse struct {
	commands atomic.Uint64
	huge     atomic.Bool
}

// Take returns the number of commands since the last call, and whether one of them was too large for the coordinator.
func (u *CrossSlotUse) Take() (commands uint64, huge bool) {
	return u.commands.Swap(0), u.huge.Swap(false)
}

// noteCrossSlot reports whether the command that was just evaluated has used several slots together, and counts it in l, which may
// be nil. written is the size of its changes in bytes.
func (v *view) noteCrossSlot(c *request.Command, f format.Number, written int, l *Lookups) bool {
	// From format 2 on, a script or a transaction with a command on all keys counts, too.
	scans := v.slots.all && f.Has(format.Transactions) && (c.Spec.IsScript() || c.Spec.Flags&eval.Nested != 0)
	if !scans && (!v.crossSlot(c) || c.Spec == specVersions || c.Spec == specLook) {
		return false
	}
	if l != nil {
		l.CrossSlot.commands.Add(1)
		if max(v.read, written, v.slots.renamed) > maxCoordinated {
			l.CrossSlot.huge.Store(true)
		}
	}
	return true
}

// These commands are divided by tablets, for WATCH and for the looks of MGET.
var specVersions, specLook = command.Find([]byte("_versions")), command.Find([]byte("_look"))
