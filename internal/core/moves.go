package core

import (
	"cmp"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/serving/mover"
)

// SurveyMove is mover.Mover.Survey.
func SurveyMove(c *Core, begin registry.BeginMove, done func(mover.Survey, error)) {
	if c.members.Registry() == nil || c.Slots() == nil {
		done(mover.Survey{}, errNoRing)
		return
	}
	c.layouts.mover.Survey(begin, done)
}

// describeMove returns the progress of the move that is under way, or nil.
func describeMove(r *registry.Registry) *admin.Move {
	if !r.Layout().IsMoving() {
		return nil
	}
	m := r.Move()
	return &admin.Move{Keys: max(m.Keys, m.Moved), Moved: m.Moved, Cancelled: m.Turned, Problem: m.Problem}
}

// explainMoves adds the move and the rescue to a status. Their problems name keys, which not every reader of a status may know.
func explainMoves(out *admin.Status, r *registry.Registry) {
	if m := describeMove(r); m != nil {
		out.Move = &admin.Move{Keys: m.Keys, Moved: m.Moved}
		if m.Cancelled != "" {
			out.Move.Cancelled = "an operator or a key has cancelled it"
		}
		if m.Problem != "" {
			out.Move.Problem = "a key cannot move"
		}
	}
	switch s := r.Rescue(); {
	case s.Problem != "":
		out.Why = append(out.Why, "a recovery has left a key in an old slot, from which it cannot move: the log of the system group's leader names it and the cause")
	case s.Due() && r.Layout() != nil:
		out.Why = append(out.Why, "the recovered tablets are searched for keys in old slots: commands find these only afterwards")
	}
}

// moverHost implements mover.Host.
type moverHost struct{ core *Core }

func (h moverHost) Leads() bool { return h.core.system.group != nil && h.core.system.group.Serving() }

func (h moverHost) Registry() *registry.Registry { return h.core.members.Registry() }

func (h moverHost) Change(c registry.Command, done func(error)) {
	if n := c.NoteRescue; n != nil && n.Problem != "" {
		h.core.log.Warn("a recovery has left a key where commands do not find it", "problem", n.Problem)
	}
	h.core.Change(c, done)
}

func (h moverHost) CommandMemory() int64 {
	return cmp.Or(int64(h.core.heavy.Long.Memory())<<20, eval.DefaultMemory)
}
