package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// proposeFormatEvery is the interval at which a leader proposes the same format again.
const proposeFormatEvery = time.Second

// Format returns the format of the tablet as of the last applied entry.
func (g *Group) Format() format.Number { return g.head.state.Format() }

// RaiseFormat proposes a format if this replica leads and the tablet has an older one. It reports whether it did. The registry
// must have this format already, because a replica that does not know it stops.
func (g *Group) RaiseFormat(now time.Duration, f format.Number) bool {
	if f <= g.Format() || !g.head.state.Partitioned() || !g.Serving() || now < g.formatAgain {
		return false
	}
	g.touch(now)
	e := &statemachine.Entry{Kind: statemachine.SetFormat, Time: g.clock.Now(now), Commands: statemachine.FormatCommands(f)}
	if g.propose(e) != request.Accepted {
		return false
	}
	g.formatAgain = now + proposeFormatEvery
	return true
}

// checkFormat returns request.Accepted if the commands of a write may enter the log. Those of a later format are Busy: their sender
// knows that the cluster's format was raised, so the tablet's is about to be.
func (g *Group) checkFormat(commands []request.Command) request.Outcome {
	switch {
	case g.head.state.Partitioned() && statemachine.CheckKnown(commands) != nil:
		return request.Invalid
	case g.Format() < format.Newest && statemachine.Needs(commands) > g.Format():
		return request.FormatRising
	}
	return request.Accepted
}

// TakeFailure returns the cause of the latest internal error of a command since the last call, or nil.
func (g *Group) TakeFailure() error {
	err := g.failure
	g.failure = nil
	return err
}

// RoleOf returns the role of a tablet as of the last applied entry.
func RoleOf(g *Group) role.Role { return g.head.state.Role() }
