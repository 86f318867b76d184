package pipeline

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A tablet may be split, or the layout of the keys change, between the planning of a command and its execution. The
// request then ends with request.Moved: none of its commands was executed, and none will be. All commands without a
// reply are planned anew, in their order, for the tablets that have their keys now. A command whose keys were separated
// is divided like any other. So no client notices.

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
	return p.at >= len(p.run.answers) && (p.run.request.Failure == nil || p.run.moved)
}

// replan moves all open commands to new runs. No request is under way.
func (p *Plan) replan() {
	p.clearWaves()
	p.slots, p.moved = p.host.Slots(), false
	for i := range p.calls {
		switch k := &p.calls[i]; {
		case k.divided != nil:
			k.divided.parts = p.replanParts(k.divided.parts)
		case k.open():
			*k = p.replanCall(k.place)
		}
	}
}

// replanCall places a command whose keys were all in one tablet.
func (p *Plan) replanCall(old place) call {
	cmd, o := old.run.commands[old.at], old.run.options()
	tablet, one := TabletOf(p.slots, cmd)
	switch {
	case undeclared(cmd) && p.slots.Len() > 1:
		return call{place: p.placeAlone(TabletWithoutKeys(p.slots, cmd), cmd, Options{Copies: o.Copies})}
	case cmd.Spec == specLoad:
		tablet = homeOfText(p.slots, cmd.Args[1])
	case !Outdated(p.slots, &old.run.request):
		tablet = old.run.request.Tablet
	case !one && cmd.Spec.Split != command.None:
		return call{divided: &divided{spec: cmd.Spec, parts: p.divide(cmd, nil, o)}}
	case !one:
		r := p.spare()
		r.answers = [][]byte{resp.AppendError(nil, CrossSlot)} // as if the command had come a moment later
		return call{place: place{run: r}}
	}
	return call{place: p.place(tablet, &cmd, sizeOf(cmd), o)}
}

// replanParts divides the open parts of a command again.
func (p *Plan) replanParts(old []part) (parts []part) {
	for _, part := range old {
		if part.open() {
			parts = append(parts, p.divide(part.run.commands[part.at], part.keys, part.run.options())...)
		} else {
			parts = append(parts, part)
		}
	}
	return parts
}

func sizeOf(cmd request.Command) (n int) {
	for _, arg := range cmd.Args {
		n += len(arg)
	}
	return n
}
