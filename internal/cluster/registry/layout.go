package registry

import (
	"errors"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
)

// BeginLayout begins to change the keyspaces whose keys are kept together. Package core describes the change.
type BeginLayout struct {
	// Version is the version of the layout that the caller knows. If there is a newer one, the command is refused as ErrStale.
	Version uint64 `json:"version"`
	// Kept are the keyspaces afterwards.
	Kept []slot.Keyspace `json:"kept"`
	// Ledger is a ledger to add, or nil. It needs format 2.
	Ledger *slot.Ledger `json:"ledger,omitempty"`
}

// EndLayout ends the change that gave the layout its version.
type EndLayout struct {
	Version uint64 `json:"version"`
	// Misplaced is the number of keys that would be in a wrong slot. If there are any, the change is withdrawn.
	Misplaced int64 `json:"misplaced,omitempty"`
}

// Withdrawn is a change of the layout that was withdrawn.
type Withdrawn struct {
	// Version is that of the layout after the withdrawal.
	Version uint64 `json:"version"`
	// Keys is the number of keys that were in the way.
	Keys int64 `json:"keys"`
}

// Layout returns the layout of the keys; nil if no keyspace was ever kept together.
func (r *Registry) Layout() *slot.Layout { return r.layout }

// Withdrawn returns the latest change of the layout that was withdrawn.
func (r *Registry) Withdrawn() Withdrawn { return r.withdrawn }

func (r *Registry) beginLayout(c *BeginLayout) *Error {
	if err := slot.CheckKept(c.Kept); err != nil {
		return refuse(ErrInvalid, "keyspaces: %v", err)
	}
	l := slot.Layout{Version: r.layout.Number()}
	if r.layout != nil {
		l = *r.layout
	}
	switch {
	case l.Changing:
		return refuse(ErrStale, "the keyspaces are being changed already: try again in a moment")
	case l.Version != c.Version:
		return refuse(ErrStale, "the keyspaces have changed since version %d, the present one is %d: try again", c.Version, l.Version)
	case c.Ledger != nil && !r.settings.Has(format.Ledgers):
		return refuse(ErrFormat, "ledgers need format %d, and the cluster uses format %d", format.Ledgers.Since, r.settings.Format)
	case slices.Equal(l.Kept, c.Kept) && c.Ledger == nil:
		return nil
	}
	next := new(l)
	next.Version, next.Next, next.Changing, next.Adding = l.Version+1, slices.Clone(c.Kept), true, c.Ledger
	if r.settings.Has(format.MovedKeys) {
		next.Next = orNil(next.Next)
	}
	if err := errors.Join(next.CheckLedgers(), next.CheckWritable(), l.CheckTogether(c.Kept), r.policies.CheckLedgers(next)); err != nil {
		return refuse(ErrInvalid, "%v", err)
	}
	r.revision++
	r.layout = next
	return nil
}

func (r *Registry) endLayout(c *EndLayout) *Error {
	l := r.layout
	if l == nil || !l.Changing || l.Moving || l.Version != c.Version { // the withdrawal of a move would lose the keys that have moved
		return refuse(ErrStale, "the change of the keyspaces with version %d has ended already", c.Version)
	}
	r.revision++
	next := &slot.Layout{Version: l.Version + 1, Kept: l.Next, Ledgers: l.NextLedgers(), Writable: l.Writable, Begun: l.Begun, Families: l.Families}
	if c.Misplaced > 0 {
		next.Kept, next.Ledgers, r.withdrawn = l.Kept, l.Ledgers, Withdrawn{next.Version, c.Misplaced}
	}
	r.layout = next
	return nil
}

// checkLayout returns an error if the registry cannot have this layout.
func checkLayout(l *slot.Layout) error {
	if l == nil {
		return nil
	}
	if l.Version == 0 || !l.Changing && l.Next != nil {
		return refuse(ErrInvalid, "layout: version %d, changing: %t", l.Version, l.Changing)
	}
	if err := slot.CheckKept(l.Kept); err != nil {
		return err
	}
	return errors.Join(slot.CheckKept(l.Next), l.CheckLedgers(), l.CheckWritable(), l.CheckMove())
}
