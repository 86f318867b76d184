package core

import (
	"cmp"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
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

// moverHost implements mover.Host.
type moverHost struct{ core *Core }

func (h moverHost) Leads() bool { return h.core.system.group != nil && h.core.system.group.Serving() }

func (h moverHost) Registry() *registry.Registry { return h.core.members.Registry() }

func (h moverHost) Slots() *slot.Map { return h.core.Slots() }

func (h moverHost) Submit(r *request.Request) { h.core.submit(r) }

func (h moverHost) Change(c registry.Command, done func(error)) { h.core.Change(c, done) }

func (h moverHost) CommandMemory() int64 {
	return cmp.Or(int64(h.core.heavy.Long.Memory())<<20, eval.DefaultMemory)
}
