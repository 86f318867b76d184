package statemachine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The layout is part of the replicated state, so that all replicas find a key in the same slot. Package core describes how it
// changes.

// LayoutCommands returns the commands of a SetLayout.
func LayoutCommands(l *slot.Layout) []request.Command {
	return []request.Command{request.NewCommand(l.Append(nil))}
}

// LayoutOf returns the layout in the commands of a SetLayout.
func LayoutOf(commands []request.Command) (*slot.Layout, error) {
	if len(commands) != 1 || len(commands[0].Args) != 1 {
		return nil, ErrEntry
	}
	r := codec.NewReader(commands[0].Args[0])
	l := slot.DecodeLayout(&r)
	if !r.Done() {
		return nil, ErrEntry
	}
	return l, nil
}

// setLayout applies a SetLayout. It has no effect if the tablet has a newer layout, or locks.
func (a *Applier) setLayout(e *Entry) error {
	l, err := LayoutOf(e.Commands)
	if err != nil {
		return err
	}
	if len(l.AllWritable()) > 0 && !a.state.Format().Has(format.AlwaysWritable) || l.MovesBegun() > 0 && !a.state.Format().Has(format.MovedKeys) {
		return nil // the leader proposes it again, after the format
	}
	if l.Number() > a.state.layout.Number() && a.state.Locks() == nil {
		if !l.IsMoving() && gathers(a.state.layout) {
			a.state.CrossSlot = 0 // commands that still use several slots set it again
		}
		a.storeFamilies(l)
		a.state.layout = l
		a.state.keepSlots()
		a.state.planRemoval()
		a.machine = a.state.MachineFor(a.machine)
	}
	return nil
}

// gathers reports whether a move is under way that brings the keys of a further keyspace or family together.
func gathers(l *slot.Layout) bool {
	return l.IsMoving() && (slices.ContainsFunc(l.Next, func(k slot.Keyspace) bool { return !slices.Contains(l.Kept, k) }) ||
		slices.ContainsFunc(l.NextFamilies.Prefixes(), func(p string) bool { return !l.Families.Has(p) }))
}

// hasFamilies reports whether a layout has families, before or after its move. The head has such a layout without them, because each turn
// writes it. The whole one is stored under storedLayout.
func hasFamilies(l *slot.Layout) bool {
	return l != nil && (l.Families != nil || l.NextFamilies != nil)
}

// storeFamilies stores the families of the next layout.
func (a *Applier) storeFamilies(l *slot.Layout) {
	switch key := hintPrefix(a.state.slots.First, storedLayout); {
	case hasFamilies(l):
		a.tx.Set(key, kv.Seal(key, l.Append(nil)))
	case hasFamilies(a.state.layout):
		a.tx.Delete(key)
	}
}

// appendLayout appends the layout without families. After the first move, 1 byte follows: 1 if it has any.
func (s *State) appendLayout(dst []byte) []byte {
	if s.layout.MovesBegun() == 0 {
		return s.layout.Append(dst)
	}
	l := *s.layout
	l.Families, l.NextFamilies = nil, nil
	return append(l.Append(dst), byte(one(s.lacksFamilies || hasFamilies(s.layout))))
}

// decodeLayout decodes the output of appendLayout.
func (s *State) decodeLayout(r *codec.Reader) {
	s.layout = slot.DecodeLayout(r)
	s.lacksFamilies = s.layout.MovesBegun() > 0 && r.Byte() != 0
}

// LoadFamilies completes a decoded state from the store that has it. Until then, its layout does not tell the slots of keys.
func (s *State) LoadFamilies(store kv.Reader) error {
	if !s.lacksFamilies {
		return nil
	}
	key := hintPrefix(s.slots.First, storedLayout)
	b, err := store.Get(key)
	if err == nil {
		b, err = kv.Unseal(key, b)
	}
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return fmt.Errorf("read the layout: %w", err)
	}
	r := codec.NewReader(b)
	l := slot.DecodeLayout(&r)
	if !r.Done() || l.Number() != s.layout.Version {
		return fmt.Errorf("%w: the families of version %d of the layout", kv.ErrCorrupt, s.layout.Version)
	}
	s.layout, s.lacksFamilies = l, false
	return nil
}

// ReuseFamilies is like LoadFamilies, but takes them from a later state with the same layout. The stored ones may be damaged.
func (s *State) ReuseFamilies(later *State, store kv.Reader) error {
	if s.lacksFamilies && s.layout.Version == later.layout.Number() {
		s.layout, s.lacksFamilies = later.layout, false
	}
	return s.LoadFamilies(store)
}

// Moves is like the function, for the layout of the tablet.
func (s *State) Moves(commands []request.Command) bool { return Moves(s.layout, commands) }

// Moves reports whether a change of the layout that is under way gives a key of the commands another slot. No tablet serves them
// until its end.
func Moves(l *slot.Layout, commands []request.Command) bool {
	if l == nil || !l.Changing {
		return false
	}
	for _, c := range commands {
		if c.Spec != nil && !c.EachKey(func(db uint8, key []byte) bool { return !l.Moves(db, key) }) {
			return true
		}
	}
	return false
}
