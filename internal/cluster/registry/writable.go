package registry

import (
	"errors"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
)

// SetWritable begins to make a keyspace always writable, or to end that. It needs format 2. SettleWritable completes the change.
type SetWritable struct {
	Keyspace slot.Keyspace `json:"keyspace"`
	On       bool          `json:"on,omitempty"`
}

// SettleWritable completes the changes of all always-writable keyspaces in a phase. Those that are slot.Starting become slot.Open: all
// tablets have this version of the layout. Those that are slot.Draining are removed: all members know this version, and hold no hints.
type SettleWritable struct {
	Version uint64     `json:"version"`
	Phase   slot.Phase `json:"phase"`
}

func (r *Registry) setWritable(c *SetWritable) *Error {
	l, phase := r.layout, slot.Draining
	if c.On {
		phase = slot.Starting
	}
	switch {
	case c.On == l.PhaseOf(c.Keyspace).On():
		return nil
	case !r.settings.Has(format.AlwaysWritable):
		return refuse(ErrFormat, "always-writable keyspaces need format %d, and the cluster uses format %d", format.AlwaysWritable.Since, r.settings.Format)
	case l != nil && l.Changing:
		return refuse(ErrStale, "the keyspaces are being changed already: try again in a moment")
	}
	next := l.WithPhase(c.Keyspace, phase)
	if err := errors.Join(next.CheckWritable(), r.policies.CheckWritable(next)); err != nil {
		return refuse(ErrInvalid, "%v", err)
	}
	r.layout = next
	r.revision++
	return nil
}

func (r *Registry) settleWritable(c *SettleWritable) *Error {
	l := r.layout
	switch {
	case c.Phase != slot.Starting && c.Phase != slot.Draining:
		return refuse(ErrInvalid, "phase %d: want that of a keyspace that is starting or draining", c.Phase)
	case l == nil || l.Changing || l.Version != c.Version:
		return refuse(ErrStale, "the keyspaces have changed since version %d", c.Version)
	}
	var all []slot.Writable
	for _, w := range l.Writable {
		switch {
		case w.Phase != c.Phase:
			all = append(all, w)
		case w.Phase == slot.Starting:
			all = append(all, slot.Writable{Keyspace: w.Keyspace, Phase: slot.Open})
		}
	}
	r.layout = l.WithWritable(all)
	r.revision++
	return nil
}
