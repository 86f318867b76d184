package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Layout returns the layout as of the last applied entry, which tells the slots of the keys.
func (g *Group) Layout() *slot.Layout { return g.head.state.Layout() }

// KeptSlots returns the slots of the tablet in which keys are kept together, with their sizes. The caller must not modify them.
func (g *Group) KeptSlots() []statemachine.KeptSlot { return g.head.state.KeptSlots() }

// Moves reports whether the tablet refuses commands until a change of the layout has ended.
func (g *Group) Moves(commands []request.Command) bool { return g.head.state.Moves(commands) }

// SetLayout proposes a layout. It has no effect if the tablet has a newer one.
func (g *Group) SetLayout(now time.Duration, l *slot.Layout) request.Outcome {
	if !g.Serving() {
		return request.NotLeader
	}
	g.touch(now)
	return g.propose(&statemachine.Entry{Kind: statemachine.SetLayout, Time: g.clock.Now(now), Commands: statemachine.LayoutCommands(l)})
}
