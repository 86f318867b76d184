package registry

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
)

// Rescue is the search for keys that a recovery has left in slots where no command finds them. Package mover carries it out. It is zero
// if none is due, and in a format without format.MovedKeys.
type Rescue struct {
	// Since is the revision of the latest recovery.
	Since uint64 `json:"since"`
	// First and End bound the slots of all tablets that have to be searched.
	First uint16 `json:"first"`
	End   uint16 `json:"end"`
	// Problem tells why a key cannot be brought back at present, or is empty.
	Problem string `json:"problem,omitempty"`
}

// NoteRescue records how far a Rescue has come in a version of the layout.
type NoteRescue struct {
	Since   uint64 `json:"since"`
	Version uint64 `json:"version"`
	Problem string `json:"problem,omitempty"`
	// Done ends the Rescue. It is refused during a change of the layout, whose end may strand further keys.
	Done bool `json:"done,omitempty"`
}

// Due reports whether tablets have to be searched.
func (s Rescue) Due() bool { return s.Since != 0 }

// Slots returns the slots that have to be searched.
func (s Rescue) Slots() slot.Range { return slot.Range{First: s.First, End: s.End} }

// Rescue returns the search that is due.
func (r *Registry) Rescue() Rescue { return r.rescue }

// recovered notes that the present revision has set tablets back. The layout of the registry does not matter: it may be set back too.
func (r *Registry) recovered(slots slot.Range) {
	if !r.settings.Has(format.MovedKeys) {
		return
	}
	r.parameters = r.withNewHistory(r.parameters, r.revision)
	if r.rescue.Due() {
		slots = slot.Range{First: min(slots.First, r.rescue.First), End: max(slots.End, r.rescue.End)}
	}
	r.rescue = Rescue{Since: r.revision, First: slots.First, End: slots.End}
}

func (r *Registry) noteRescue(c *NoteRescue) *Error {
	switch {
	case !r.rescue.Due() || c.Since != r.rescue.Since || c.Version != r.layout.Number() || c.Done && r.layout != nil && r.layout.Changing:
		return refuse(ErrStale, "the search for keys after the recovery at revision %d has ended, or has to begin again", c.Since)
	case c.Done:
		r.rescue = Rescue{}
	case c.Problem == r.rescue.Problem:
		return nil
	default:
		r.rescue.Problem = c.Problem
	}
	r.revision++
	return nil
}

func (s Rescue) valid() bool {
	return s == Rescue{} || s.Due() && s.First < s.End && s.End <= slot.Count
}
