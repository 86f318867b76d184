package statemachine

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// noteCrossSlot reports whether State.CrossSlot records the command that was just evaluated, because it has used several slots
// together. It counts the command in l, which may be nil. written is the size of its changes in bytes.
func (v *view) noteCrossSlot(c *request.Command, f format.Number, written int, l *Lookups) bool {
	// From format 2 on, a script or a transaction with a command on all keys counts, too.
	scans := v.slots.all && f.Has(format.Transactions) && (c.Spec.IsScript() || c.Spec.Flags&eval.Nested != 0)
	kind := growth.Joint
	switch {
	case scans:
	case v.slots.several && c.Spec.Split != eval.None && c.Spec.IsWrite():
		kind = growth.Divisible
	case !v.crossSlot(c) || c.Spec == specWatch || c.Spec == specVersions || c.Spec == specLook:
		return false
	case readsSingleKeys(c):
		kind = growth.Reading
	}
	if l != nil {
		var from growth.Origins
		c.EachKey(func(_ uint8, key []byte) bool {
			from = from.With(key)
			return from != growth.Unrelated
		})
		l.Meter.Several(kind, from, max(v.read, written, v.slots.renamed))
	}
	return kind == growth.Joint
}

// readsSingleKeys reports whether a command is a transaction without WATCH whose commands read one key each, and not the time.
func readsSingleKeys(c *request.Command) bool {
	if c.Spec.IsWrite() || c.Spec.Flags&eval.Nested == 0 {
		return false
	}
	t, _ := c.Transaction()
	return len(t.Watched) == 0 && !slices.ContainsFunc(t.Commands, func(inner request.Command) bool {
		return inner.Spec == nil || inner.Spec.HasSeveralKeys() || inner.Spec.Flags&eval.UsesTime != 0 || inner.UsesOtherKeys()
	})
}

// sample counts some of the commands in l, which may be nil. The one at a position of its request was just evaluated.
func (v *view) sample(seed uint64, position int, l *Lookups) {
	if growth.Picks(seed, position) && l != nil {
		l.Meter.Sample(v.slots.first, v.slots.some && !v.slots.several)
	}
}

// These commands are divided by tablets, for WATCH and for the looks of MGET.
var specWatch, specVersions, specLook = command.Find([]byte("_watch")), command.Find([]byte("_versions")), command.Find([]byte("_look"))
