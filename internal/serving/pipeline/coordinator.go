package pipeline

import (
	"math"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

// The coordinator executes commands on any keys. Its request waits for all earlier commands, and all later ones wait for it. It
// takes about as long as three waves, however many commands it has. So commands for the coordinator that are close to each other
// form one request, with the commands between them. So do writes that would take many waves to keep their order.

// Rules say how a cluster executes commands on several tablets. The zero value is that of format 1.
type Rules struct {
	// Coordinator is set if the cluster has one. Otherwise a command on several tablets is divided or answers CrossSlot, and
	// commands on different tablets have no order.
	Coordinator bool
	// Divide makes MSET, DEL, UNLINK, MGET, EXISTS and TOUCH atomic only within each tablet.
	Divide bool
	// Ordered makes every write wait for all earlier commands of its pipeline.
	Ordered bool
	// Independent lets consecutive calls of one script run side by side, if it keeps to its declared keys.
	Independent bool
	// Unordered lets every write on one tablet overtake the commands on others, unless it may use keys that it does not name.
	Unordered bool
	// Shares is set if the coordinator lets the tablets evaluate commands on single keys.
	Shares bool
	// OneLook is set if the tablets know _look. Then Floors may save the second look, and a transaction that only reads is divided.
	OneLook bool
	// WatchTokens is set if the tablets know _watch.
	WatchTokens bool
	// Enclose lets the short reads between two writes join their request.
	Enclose bool
	// Edges lets those before the first write and after the last one join it too.
	Edges bool
	// NoWrites makes reads of the scripts and functions that have the flag no-writes.
	NoWrites bool
	// Tries lets a write that waits for data share a request with other writes.
	Tries bool
	// LoadedScripts is set if the tablets keep the scripts of EVAL apart from those of SCRIPT LOAD.
	LoadedScripts bool
}

// Several stands for the tablet of a command whose keys lie in several.
const Several = math.MaxUint32

const (
	// maxWaits is the number of waves that writes close to each other may take for their order, before the coordinator gets them.
	maxWaits = 2
	// maxGap is the largest number of commands that go to the coordinator because they stand between two others.
	maxGap = 64
	// argumentBytes is what the coordinator counts for an argument besides its text. It divides only requests of a bounded size.
	argumentBytes = 24
)

// AimAtCoordinator addresses a request to the coordinator.
func AimAtCoordinator(q *request.Request, slots *slot.Map) {
	q.Coordinated, q.Write, q.Level = true, true, request.Level{}
	q.Tablet, q.TabletEnd, q.Layout = 0, slots.Range(0).End, request.AnyLayout
}

// OfRead returns the failure of a request to the coordinator as that of commands that only read: it is never uncertain.
func OfRead(f *request.Failure) *request.Failure {
	if f == nil || !f.Outcome.Uncertain() {
		return f
	}
	return &request.Failure{Outcome: request.NotLeader, Message: "the coordinator has not answered a read of several tablets"}
}

// Moving reports whether a command has to go to the coordinator, because one of its keys is moving to another slot.
func Moving(slots *slot.Map, cmd *request.Command) bool {
	l := slots.Layout()
	return l.IsMoving() && cmd.Spec.Flags&eval.StaysAtTablet == 0 && !cmd.EachKey(func(db uint8, key []byte) bool { return !l.HasTwoPlaces(db, key) })
}

// placeAtCoordinator gives a whole command to the coordinator.
func (p *Plan) placeAtCoordinator(k *call, cmd *request.Command, size int, o Options) {
	k.dropGuess(cmd) // the coordinator would go on with the later commands
	k.place, k.coordinated, p.scattered = p.join(cmd, size, o), true, true
}

// join appends a command to the coordinator's request with the command before it, or starts a request.
func (p *Plan) join(cmd *request.Command, size int, o Options) place {
	size += argumentBytes * len(cmd.Args)
	if p.joint == nil || !p.joint.takes(true, size, o) {
		r := p.begin(0, true, max(p.floor, p.order.end()), o)
		AimAtCoordinator(&r.request, p.slots)
		r.follows, r.anywhere = true, true
		p.joint, p.floor, p.order.spec = r, r.wave+1, nil
	}
	p.joint.scripted = p.joint.scripted || cmd.UsesOtherKeys()
	if mayUseWritable(p.slots, cmd) {
		p.joint.usesWritable, p.writableFloor = true, p.floor
	}
	return p.fence(p.joint.add(cmd, size))
}

// escalate sends a command that its tablet has refused to the coordinator, and with it the later calls of the same script.
func (p *Plan) escalate(refused place) {
	name, later := scriptOf(refused.command()), false
	for i := range p.calls {
		k := &p.calls[i]
		later = later || k.place == refused
		if k.place == refused || later && name != "" && k.divided == nil && k.open() && scriptOf(k.command()) == name {
			k.coordinated = true
		}
	}
	p.moved, p.ordering = true, true
}

// gather chooses further commands for the coordinator, and reports whether it has found any.
func (p *Plan) gather() (found bool) {
	p.scattered = false
	for i := 0; i < len(p.calls); i++ {
		if !p.calls[i].costly() {
			continue
		}
		first, last, waits, needed := i, i, 0, false
		for ; i < len(p.calls) && i <= last+maxGap+1 && (i == first || !p.parts(&p.calls[first], &p.calls[i])); i++ {
			if k := &p.calls[i]; k.costly() {
				last, waits, needed = i, waits+1, needed || k.coordinated
			}
		}
		i = last
		if needed || waits > maxWaits {
			found = p.coordinate(first, last, !needed) || found
		}
	}
	return found
}

// parts reports whether a later command would end the coordinator's request with the first one. Many short requests cost more than waves.
func (p *Plan) parts(first, later *call) bool {
	if first.divided != nil || later.divided != nil || !later.open() {
		return false
	}
	cmd := later.command()
	if AlwaysWritable(p.slots, &cmd) {
		return cmd.Spec.IsWrite() && cmd.Spec.Flags&eval.PlainStore == 0
	}
	return p.staysAtTablet(cmd) || cmd.Spec.IsWrite() && later.run.request.Copies != first.run.request.Copies
}

// costly reports whether a command is still to be executed, and needs the coordinator or a wave of its own.
func (k *call) costly() bool { return (k.coordinated || k.waited) && k.untouched() }

// staysAtTablet reports whether a command on one tablet must not join a request to the coordinator.
// Only its leader knows the accesses of a key, for which OBJECT IDLETIME and FREQ ask.
func (p *Plan) staysAtTablet(cmd request.Command) bool {
	asksAccesses := cmd.Spec.Flags&eval.NeedsReplica != 0 && cmd.Spec.Split == eval.None
	return asksAccesses || cmd.Spec.Flags&eval.StaysAtTablet != 0 || AlwaysWritable(p.slots, &cmd)
}

// AlwaysWritable reports whether a command has only keys that are served without a leader. The coordinator and a second look need one.
func AlwaysWritable(slots *slot.Map, cmd *request.Command) bool {
	l := slots.Layout()
	return len(l.AllWritable()) > 0 && !cmd.UsesOtherKeys() && cmd.EachKey(l.TakesHints)
}

// mayUseWritable reports whether a command may use an always-writable key.
func mayUseWritable(slots *slot.Map, cmd *request.Command) bool {
	l := slots.Layout()
	return len(l.AllWritable()) > 0 && (cmd.UsesOtherKeys() || !cmd.EachKey(func(db uint8, key []byte) bool { return !l.Stamps(db, key) }))
}

// coordinate marks the commands from first to last for the coordinator, and reports whether that is new for any of them. It adds
// the neighbours that would otherwise remain as a wave before or after them. forOrder is set if no command needs the coordinator by itself.
func (p *Plan) coordinate(first, last int, forOrder bool) (changed bool) {
	together := func(i int) bool { return p.calls[i].run != nil && p.calls[i].run == p.calls[i+1].run }
	if first > 0 && !p.calls[first].coordinated {
		for first--; first > 0 && together(first-1); {
			first--
		}
	}
	for last+1 < len(p.calls) && together(last) {
		last++
	}
	for forOrder && first > 0 && p.ridesAlong(&p.calls[first-1]) {
		first--
	}
	for forOrder && last+1 < len(p.calls) && p.ridesAlong(&p.calls[last+1]) {
		last++
	}
	for i := first; i <= last; i++ {
		if k := &p.calls[i]; !k.coordinated && k.untouched() && !p.staysAtTablet(k.whole()) {
			k.coordinated, changed = true, true
		}
	}
	return changed
}

// ridesAlong reports whether a command costs less in the coordinator's request beside it than in a wave of its own. That holds for
// a short command that its tablet evaluates, in a plan that is too short to fill requests to the tablets.
func (p *Plan) ridesAlong(k *call) bool {
	return p.rules.Shares && len(p.calls) <= maxGap && k.divided == nil && k.open() && k.run.request.Level.Kind == request.Leader &&
		k.command().Spec.Flags&(eval.Fast|eval.PlainStore|eval.Serial) != 0 && txn.Divisible(k.run.commands[k.at:k.at+1])
}
