package pipeline

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

// Programs store and then announce, or write and then unlock. So a write takes effect only after the earlier reads and writes of
// its pipeline, also those on other tablets. Without Rules.Ordered, two exceptions keep bulk loads parallel:
//
//   - A plain store waits only for the earlier commands on its own tablet.
//   - Consecutive commands with the same name do not wait for each other, except scripts, EXEC, DEL and UNLINK.
//
// The exceptions always hold for always-writable keys. The coordinator cannot take them, so each would need a wave of its own.
// Their reads and plain stores also pass a request to the coordinator that has no such key, and do not fail with it.
//
// A script may turn out to need any key. So it waits for all earlier commands, and all later ones wait for it. independent.go has
// the exception.
//
// With Rules.Unordered, all writes count as plain stores, and so do the scripts that keep to their keys.

// rank says for which commands on other tablets a command waits. Every command waits for scripts.
type rank uint8

const (
	reading  rank = iota // for no others
	storing              // for the second look of earlier reads, which would otherwise see this write
	writing              // for all others
	anywhere             // for all others; the command may use keys that it does not name
)

// frontier knows how many waves some commands take on all tablets but one.
type frontier struct {
	tablet      uint32 // with the most waves
	own, others int    // waves of that tablet, and the most of any other
}

func (f *frontier) note(tablet uint32, waves int) {
	switch {
	case tablet == f.tablet:
		f.own = max(f.own, waves)
	case waves > f.own:
		f.tablet, f.own, f.others = tablet, waves, f.own
	default:
		f.others = max(f.others, waves)
	}
}

// without returns the first wave after the commands on all tablets except one.
func (f *frontier) without(tablet uint32) int {
	if tablet == f.tablet {
		return f.others
	}
	return f.own
}

// order finds the first wave in which each command of a plan may execute.
type order struct {
	all     frontier // all commands so far
	awaited frontier // those for which the current command waits if it is a write
	scripts frontier
	looks   int // the first wave after all second looks

	spec   *eval.Spec // of the current command
	rank   rank
	strict bool
	// script is set if the current command is a call that further ones may join (independent.go).
	script script.Digest
}

// isStrict reports whether a command has no exception from the order.
func (p *Plan) isStrict(cmd *request.Command) bool {
	return p.rules.Ordered && !AlwaysWritable(p.slots, cmd)
}

// next makes cmd the current command. strict is the result of Plan.isStrict.
func (o *order) next(cmd *request.Command, strict bool) {
	spec := cmd.Spec
	if spec == o.spec && strict == o.strict && (o.rank <= storing && spec.Flags&eval.Nested == 0 || o.rank == writing && !strict && spec.Flags&eval.Serial == 0) {
		return
	}
	o.spec, o.strict, o.awaited, o.script = spec, strict, o.all, script.Digest{}
	switch {
	case cmd.UsesOtherKeys():
		o.rank = anywhere
	case !spec.IsWrite():
		o.rank = reading
	case !strict && spec.Flags&eval.PlainStore != 0:
		o.rank = storing
	default:
		o.rank = writing
	}
}

// nextUnordered is like next for a command that waits for no writes on other tablets.
func (o *order) nextUnordered(cmd *request.Command) {
	o.spec, o.rank = nil, reading // the next call of a script may use other keys
	if cmd.Spec.IsWrite() {
		o.rank = storing
	}
}

// first returns the first wave for the current command, or for its part on a tablet.
func (o *order) first(tablet uint32) int {
	switch o.rank {
	case reading:
		return o.scripts.without(tablet)
	case storing:
		return max(o.looks, o.scripts.without(tablet))
	}
	return max(o.looks, o.awaited.without(tablet))
}

// note records the run of the current command.
func (o *order) note(r *Run) {
	o.all.note(r.request.Tablet, r.wave+1)
	if o.rank == anywhere {
		o.scripts.note(r.request.Tablet, r.wave+1)
	}
	r.follows = r.follows || o.rank >= writing
	r.anywhere = r.anywhere || o.rank == anywhere
}

// end returns the first wave after all commands so far.
func (o *order) end() int { return max(o.all.own, o.looks) }

// placeInOrder places the current command, or a part of it, behind the commands for which it waits. It sets k.waited if that
// takes a further wave.
func (p *Plan) placeInOrder(k *call, tablet uint32, cmd *request.Command, size int, o Options) place {
	if !p.ordering {
		return p.place(tablet, p.floor, cmd, size, o)
	}
	first, floor := p.order.first(tablet), p.floor
	apart := p.order.rank <= storing && k.divided == nil && AlwaysWritable(p.slots, cmd)
	if apart {
		floor = p.writableFloor
	}
	if first > p.floor && first == p.order.all.own && cmd.Spec.IsWrite() {
		k.waited, p.scattered = true, true
	}
	at := p.place(tablet, max(floor, first), cmd, size, o)
	p.order.note(at.run)
	if !apart || p.joint != nil && at.run.wave >= p.joint.wave {
		p.joint = nil
	}
	return at
}
