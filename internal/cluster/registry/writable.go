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

// LayoutAfter returns the layout after a SetWritable, or the refusal. It returns the present layout if the command changes nothing.
func (r *Registry) LayoutAfter(c SetWritable) (*slot.Layout, *Error) {
	l, phase := r.layout, slot.Draining
	if c.On {
		phase = slot.Starting
	}
	present := l.PhaseOf(c.Keyspace)
	switch {
	case c.On == (present == slot.Starting || present == slot.Open):
		return l, nil
	case format.Number(r.settings.Format) < format.Two:
		return nil, refuse(ErrFormat, "an always-writable keyspace needs format %d, and the cluster uses format %d: `quord set format` raises it", format.Two, r.settings.Format)
	case l != nil && l.Changing:
		return nil, refuse(ErrStale, "the keyspaces are being changed already: try again in a moment")
	}
	next := withWritable(l, slot.WithPhase(l.AllWritable(), c.Keyspace, phase))
	if err := errors.Join(next.CheckWritable(), r.policies.CheckWritable(next)); err != nil {
		return nil, refuse(ErrInvalid, "%v", err)
	}
	return next, nil
}

// withWritable returns the next version of a layout, with other always-writable keyspaces.
func withWritable(l *slot.Layout, all []slot.Writable) *slot.Layout {
	var next slot.Layout
	if l != nil {
		next = *l
	}
	next.Version, next.Writable = next.Version+1, all
	return &next
}

func (r *Registry) setWritable(c *SetWritable) *Error {
	next, refusal := r.LayoutAfter(*c)
	if refusal == nil && next != r.layout {
		r.layout = next
		r.revision++
	}
	return refusal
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
	r.layout = withWritable(l, all)
	r.revision++
	return nil
}
