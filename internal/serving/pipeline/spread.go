package pipeline

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// A plan that has nothing but MGETs on several tablets, or nothing but such EXISTS or TOUCH, is one request to package spread. It needs no order,
// because all its keys are read as of one moment. The commands are divided by tablets only if another command follows, or if the request is
// refused.

// KeysChange refuses a Spread request whose keys have changed in two rounds. That counts like a second look that has failed.
var KeysChange = &request.Failure{Outcome: request.Busy, Message: "the keys change too often"}

// maxRefusals bounds the pause of a connection at 255 plans.
const maxRefusals = 8

// spreading makes a connection pause after refusals, which cost a round trip. Its values may always be too long, or its keys too busy.
type spreading struct {
	refusals uint8 // in a row
	pause    uint8 // the number of further plans that are divided at once
}

// spreads reports whether a command joins the plan's Spread request, which it begins if necessary.
func (p *Plan) spreads(cmd *request.Command, size int, o Options) bool {
	if r := p.spread; r != nil {
		first := &r.commands[0]
		return cmd.Spec == first.Spec && cmd.Database == first.Database && r.takes(false, size, o) && !p.hasWritableKey(cmd)
	}
	if !p.rules.OneLook || p.rules.Divide || !p.Empty() || p.conn.failed || cmd.Spec.Split == eval.None || cmd.Spec.IsWrite() ||
		o.Level.Kind != request.Leader || p.slots.Layout().IsMoving() || p.hasWritableKey(cmd) || !p.host.Spreads() {
		return false
	}
	if s := &p.conn.spreading; s.pause > 0 {
		s.pause--
		return false
	}
	p.spread = p.begin(0, false, 0, o)
	p.spread.request.Spread, p.spread.request.TabletEnd = true, slot.Count
	return true
}

// endSpread reports whether the ended Spread request has replies. Otherwise it divides the commands.
func (p *Plan) endSpread(q *request.Request) bool {
	s := &p.conn.spreading
	if q.Failure == nil {
		s.refusals = 0
		return true
	}
	s.pause, s.refusals = 1<<s.refusals-1, min(s.refusals+1, maxRefusals)
	misses := uint8(0)
	if q.Failure == KeysChange {
		misses = 1
	}
	q.Failure = nil // the node no longer reads the request
	p.conn.waitedFor(q)
	p.divideSpread(misses)
	return false
}

// divideSpread places the commands of the Spread request that have no reply like any others.
func (p *Plan) divideSpread(misses uint8) {
	r := p.spread
	p.clearWaves()
	for i := len(r.answers); i < len(r.commands); i++ {
		k, cmd := &p.calls[i], &r.commands[i]
		tablet := uint32(Several)
		if !k.spread {
			tablet, _ = TabletOf(p.slots, *cmd)
		}
		*k = call{misses: misses}
		p.assign(k, tablet, cmd, sizeOf(*cmd), r.options())
	}
}
