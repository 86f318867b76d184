package registry

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
)

// The commands of this file change the layout while keys exist, and need format.MovedKeys. Package mover describes the protocol.

// BeginMove begins to move the keys that get another slot by its changes. It has no effect if it changes nothing.
type BeginMove struct {
	// Version is the version of the layout that the caller knows. If there is a newer one, the command is refused as ErrStale.
	Version uint64 `json:"version"`
	// The operator keeps the keys of these keyspaces together, or no longer.
	Together []slot.Keyspace `json:"together,omitempty"`
	Apart    []slot.Keyspace `json:"apart,omitempty"`
	// Learn adds families. Release removes families, which cannot be learned again.
	Learn   []string `json:"learn,omitempty"`
	Release []string `json:"release,omitempty"`
	// Keys and Large are those of Move.
	Keys  int64 `json:"keys,omitempty"`
	Large bool  `json:"large,omitempty"`
}

// TurnMove cancels the move that gave the layout its version: the keys move back.
type TurnMove struct {
	Version uint64 `json:"version"`
	// Reason is for the operator.
	Reason string `json:"reason"`
	// Release lists families that cannot be learned again.
	Release []string `json:"release,omitempty"`
}

// NoteMove records the progress of the move that gave the layout its version. Its fields are those of Move.
type NoteMove struct {
	Version uint64 `json:"version"`
	Moved   int64  `json:"moved,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// EndMove ends the move that gave the layout its version. No tablet with this version may have a key in an old place.
type EndMove struct {
	Version uint64 `json:"version"`
}

// Move describes the latest move, also after its end.
type Move struct {
	// Keys is the number of keys that were counted before it, and Moved about how many have moved.
	Keys  int64 `json:"keys,omitempty"`
	Moved int64 `json:"moved,omitempty"`
	// Large is set if some of the keys are large.
	Large bool `json:"large,omitempty"`
	// Turned is the reason why the keys move back, or empty.
	Turned string `json:"turned,omitempty"`
	// Problem tells why the move cannot end at present, or is empty.
	Problem string `json:"problem,omitempty"`
}

// maxReleased bounds the released families that the registry remembers; the oldest is forgotten first.
const maxReleased = 4096

// Move returns the description of the latest move.
func (r *Registry) Move() Move { return r.move }

// Released returns the prefixes that cannot be learned again. The caller must not modify them.
func (r *Registry) Released() []string { return r.released }

// Plan returns the layout that a BeginMove would lead to, or its refusal. That is the present layout if it changes nothing.
func (r *Registry) Plan(c *BeginMove) (*slot.Layout, *Error) {
	l := r.layout
	switch {
	case !r.settings.Has(format.MovedKeys):
		return nil, refuse(ErrFormat, "moves of keys need format %d, and the cluster uses format %d", format.MovedKeys.Since, r.settings.Format)
	case l != nil && l.Changing:
		return nil, refuse(ErrStale, "the keyspaces are being changed already: try again in a moment")
	case l.Number() != c.Version:
		return nil, refuse(ErrStale, "the keyspaces have changed since version %d, the present one is %d: try again", c.Version, l.Number())
	}
	for _, p := range c.Learn {
		if slices.Contains(r.released, p) {
			return nil, refuse(ErrInvalid, "the family %q was released, and is not learned again", p)
		}
	}
	if refusal := checkReleased(c.Release); refusal != nil {
		return nil, refusal
	}
	kept := l.AllKept()
	for _, k := range c.Together {
		kept = slot.With(kept, k, true)
	}
	for _, k := range c.Apart {
		kept = slot.With(kept, k, false)
	}
	families, err := l.Learned().With(c.Learn, c.Release)
	if err == nil && (!slices.Equal(kept, l.AllKept()) || !families.Equal(l.Learned())) {
		l, err = l.Move(orNil(kept), families)
	}
	if err != nil {
		return nil, refuse(ErrInvalid, "%v", err)
	}
	return l, nil
}

// orNil returns nil for an empty list. The encoding omits an empty slot.Layout.Next, and tells an empty Kept from nil. So replicas would
// differ after a move if one has restarted during it.
func orNil(kept []slot.Keyspace) []slot.Keyspace {
	if len(kept) == 0 {
		return nil
	}
	return kept
}

func (r *Registry) beginMove(c *BeginMove) *Error {
	next, refusal := r.Plan(c)
	if refusal != nil || next == r.layout {
		return refusal
	}
	r.layout, r.move = next, Move{Keys: c.Keys, Large: c.Large}
	r.release(c.Release)
	r.revision++
	return nil
}

// checkMoving refuses a command unless its move is under way.
func (r *Registry) checkMoving(version uint64) *Error {
	if !r.layout.IsMoving() || r.layout.Version != version {
		return refuse(ErrStale, "the move of keys with version %d has ended already", version)
	}
	return nil
}

func (r *Registry) turnMove(c *TurnMove) *Error {
	if refusal := r.checkMoving(c.Version); refusal != nil {
		return refusal
	}
	if refusal := checkReleased(c.Release); refusal != nil {
		return refusal
	}
	if c.Reason == "" {
		return refuse(ErrInvalid, "a move is cancelled without a reason")
	}
	r.layout, r.move = r.layout.Turned(), Move{Keys: r.move.Moved, Large: r.move.Large, Turned: c.Reason}
	r.layout.Next = orNil(r.layout.Next)
	r.release(c.Release)
	r.revision++
	return nil
}

func (r *Registry) noteMove(c *NoteMove) *Error {
	if refusal := r.checkMoving(c.Version); refusal != nil {
		return refusal
	}
	if r.move.Moved != c.Moved || r.move.Problem != c.Problem {
		r.move.Moved, r.move.Problem = c.Moved, c.Problem
		r.revision++
	}
	return nil
}

func (r *Registry) endMove(c *EndMove) *Error {
	if refusal := r.checkMoving(c.Version); refusal != nil {
		return refusal
	}
	r.layout, r.move.Problem = r.layout.Arrived(), ""
	r.revision++
	return nil
}

// maxLayoutCommand takes the place of MaxCommand for a whole layout. JSON needs up to six bytes for one.
const maxLayoutCommand = MaxCommand + 2*slot.MaxFamilies*(6*slot.MaxFamily+3)

// adoptLayout takes a layout that tablets have and the registry lacks, because a recovery has set it back. Otherwise nobody would end its
// move, and the same version could be given to another layout.
func (r *Registry) adoptLayout(l *slot.Layout) *Error {
	if !r.settings.Has(format.MovedKeys) {
		return refuse(ErrFormat, "adopting a layout needs format %d, and the cluster uses format %d", format.MovedKeys.Since, r.settings.Format)
	}
	if err := checkLayout(l); err != nil {
		return refuse(ErrInvalid, "%v", err)
	}
	if l.Version > r.layout.Number() {
		r.layout, r.move = l, Move{}
		r.revision++
		r.recovered(slot.All)
	}
	return nil
}

func (r *Registry) release(prefixes []string) {
	for _, p := range prefixes {
		if !slices.Contains(r.released, p) {
			r.released = append(slices.Clip(r.released[max(len(r.released)+1-maxReleased, 0):]), p)
		}
	}
}

func checkReleased(prefixes []string) *Error {
	if len(prefixes) > maxReleased {
		return refuse(ErrInvalid, "%d released families: want at most %d", len(prefixes), maxReleased)
	}
	for _, p := range prefixes {
		if err := slot.CheckFamily(p); err != nil {
			return refuse(ErrInvalid, "%v", err)
		}
	}
	return nil
}
