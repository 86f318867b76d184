package statemachine

import (
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// The layout is part of the replicated state, so that all replicas find a key in the same slot. Package core describes how it
// changes.

// LayoutCommands returns the commands of a SetLayout.
func LayoutCommands(l *slot.Layout) []request.Command {
	return []request.Command{request.NewCommand(l.Append(nil))}
}

// setLayout applies a SetLayout. It has no effect if the tablet has a newer layout, or locks.
func (a *Applier) setLayout(e *Entry) error {
	if len(e.Commands) != 1 || len(e.Commands[0].Args) != 1 {
		return ErrEntry
	}
	r := codec.NewReader(e.Commands[0].Args[0])
	l := slot.DecodeLayout(&r)
	if !r.Done() {
		return ErrEntry
	}
	if len(l.AllWritable()) > 0 && !a.state.Format().Has(format.AlwaysWritable) || l.MovesBegun() > 0 && !a.state.Format().Has(format.MovedKeys) {
		return nil // the leader proposes it again, after the format
	}
	if l.Number() > a.state.layout.Number() && a.state.Locks() == nil {
		a.state.layout = l
		a.state.keepSlots()
		a.state.planRemoval()
		a.machine = a.state.MachineFor(a.machine)
	}
	return nil
}

// Moves reports whether a change of the layout that is under way gives a key of the commands another slot. They have to wait
// for its end.
func (s *State) Moves(commands []request.Command) bool {
	if s.layout == nil || !s.layout.Changing {
		return false
	}
	for _, c := range commands {
		if c.Spec != nil && !c.EachKey(func(db uint8, key []byte) bool { return !s.layout.Moves(db, key) }) {
			return true
		}
	}
	return false
}
