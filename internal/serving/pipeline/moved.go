package pipeline

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// A tablet may be split, or the layout of the keys change, between the planning of a command and its execution. The
// request then ends with request.Moved: none of its commands was executed, and none will be. All commands without a
// reply are planned anew, in their order, for the tablets that have their keys now. A command whose keys were separated
// is treated as if it had come a moment later. So no client notices.

// Outdated reports whether the tablet of a request was split since, or the layout of its keys has changed.
func Outdated(slots *slot.Map, r *request.Request) bool {
	return slots.Range(r.Tablet).End < r.TabletEnd || slots.Layout().Number() > r.Layout
}

// redirected reports whether a request has ended with request.Moved, and the node knows what has changed.
func (p *Plan) redirected(q *request.Request) bool {
	return q.Failure != nil && q.Failure.Outcome == request.Moved && Outdated(p.host.Slots(), q)
}

// open reports whether a command is still to be executed.
func (p place) open() bool {
	return p.at >= len(p.run.answers) && (p.run.request.Failure == nil || p.run.moved && (p.at < p.run.failedFrom || p.at >= p.run.movedFrom))
}

// failed reports whether a command has ended without a reply.
func (p place) failed() bool { return !p.answered() && !p.open() }

// untouched reports whether all parts of a command are still to be executed.
func (k *call) untouched() bool {
	if k.divided == nil {
		return k.open()
	}
	return k.divided.find(func(at place) bool { return !at.open() }).run == nil
}

// whole returns the command of a call.
func (k *call) whole() request.Command {
	if k.divided != nil {
		return k.divided.cmd
	}
	return k.command()
}

// replan moves all open commands to new runs. No request is under way.
func (p *Plan) replan() {
	p.clearWaves()
	ordering := p.ordering
	p.use(p.host.Slots())
	p.ordering = p.ordering || ordering // commands stay at the coordinator after the end of a move
	p.moved = false
	reread := false // a read begins again, so the later ones do
	for i := range p.calls {
		k := &p.calls[i]
		if d := k.divided; d != nil && d.looks != nil {
			if at := d.find(place.failed); at.run != nil {
				*k, p.order.spec = call{place: at}, nil
				continue
			}
			reread = true
		}
		switch {
		case k.untouched(), reread && !k.whole().Spec.IsWrite() && (k.divided != nil || k.answered()):
			p.replanCall(k)
		case k.divided != nil:
			p.replanParts(k)
		default:
			p.order.spec = nil // the commands around this one are not consecutive
		}
	}
}

// replanCall places a whole command again.
func (p *Plan) replanCall(k *call) {
	cmd, old, o := k.whole(), k.run, Options{}
	if k.divided != nil {
		o = k.divided.options
	} else {
		o = old.options()
	}
	cmd.Enclosed = 0
	*k = call{coordinated: k.coordinated, misses: k.misses, guessed: k.guessed}
	tablet, one := TabletOf(p.slots, cmd)
	switch {
	case k.coordinated:
		p.placeAtCoordinator(k, &cmd, sizeOf(cmd), o)
		return
	case undeclared(cmd) && p.slots.Len() > 1:
		p.placeAlone(k, &cmd, o)
		return
	case cmd.Spec == specLoad:
		tablet = homeOfText(p.slots, cmd.Args[1])
	case old != nil && !Outdated(p.slots, &old.request):
		tablet = old.request.Tablet
	case !one:
		tablet = Several
	}
	p.assign(k, tablet, &cmd, sizeOf(cmd), o)
}

// replanParts divides the open parts of a command again.
func (p *Plan) replanParts(k *call) {
	var parts []part
	p.order.next(&k.divided.cmd, p.isStrict(&k.divided.cmd))
	for _, part := range k.divided.parts {
		if part.open() {
			parts = append(parts, p.divide(k, part.command(), part.keys)...)
		} else {
			parts = append(parts, part)
		}
	}
	k.divided.parts = parts
}

func sizeOf(cmd request.Command) (n int) {
	for _, arg := range cmd.Args {
		n += len(arg)
	}
	return n
}
