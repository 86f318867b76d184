package pipeline

import (
	"iter"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

const (
	// maxRunBytes and maxRunCommands bound one request. A request that writes becomes one log entry.
	maxRunBytes    = 1 << 20
	maxRunCommands = 256
	// maxJointCommands is the bound for the coordinator, which divides a request between all tablets. It does not apply to scripts, which fill a batch sooner.
	maxJointCommands = 4096
	// scanTablets is the number of tablets in a plan up to which a linear search finds a run; above it, an index is used.
	scanTablets = 8
)

// Host is the session or the simulated client that executes a plan. It is the Owner of all requests.
type Host interface {
	request.Owner
	// Slots returns the tablets that the node knows now.
	Slots() *slot.Map
	// Rules returns the rules of the cluster.
	Rules() Rules
	// Spreads reports whether the node takes Spread requests.
	Spreads() bool
	// Floors and Verdicts return those of the node.
	Floors() *Floors
	Verdicts() *Verdicts
	// Start sends a request that has another Owner, and for which nothing waits.
	Start(r *request.Request)
	// Now returns the time on the clock of request.Request.Deadline.
	Now() time.Duration
	// More reports whether the client has sent commands after those of the plan, and Following returns the first of them.
	// Both are called only after a failure, and may wait for a moment.
	More() bool
	Following() iter.Seq[request.Command]
	// Hold reserves memory for the replies of a request, and returns for how many of the first ones there is some. The
	// other commands are repeated. A write cannot be repeated, so Hold keeps all its replies.
	Hold(r *request.Request) int
	// Effect executes an effect of a script, such as a message to publish (command.CutEffect).
	Effect(words [][]byte)
	// CountUse calls Uses.Count of the node.
	CountUse(d script.Digest) int
}

// Options are the client's wishes for one command. request.Request describes them.
type Options struct {
	Level  request.Level
	Copies uint8
}

// Call identifies a command in a plan, until Clear.
type Call int

// Plan holds the commands that a connection executes together. It keeps its memory for the next commands, so that most
// need no allocation. Only one goroutine may use it.
type Plan struct {
	host    Host
	conn    *Connection
	rules   Rules
	attempt uint32    // of the connection, at Begin
	given   *slot.Map // by Begin
	slots   *slot.Map // by which the commands were grouped; newer after a split

	calls []call
	texts map[script.Digest][]byte // of the scripts in place of which the tablets get the SHA1

	runs  []*Run // runs[:used] are in use, the rest is spare
	used  int
	waves [][]*Run
	depth int // waves[:depth] are in use, the rest is spare
	wave  int // the waves before this one are finished
	floor int // the first wave that takes further commands
	// writableFloor is the same for the reads and plain stores of always-writable keys.
	writableFloor int
	// last holds the latest run of each tablet. If there are more than scanTablets, lastOf maps the position of a tablet
	// in slots to its index in last, plus 1.
	last   []*Run
	lastOf []int32

	ordering bool // commands on different tablets wait for each other
	order    order
	joint    *Run // the request to the coordinator, if it has the latest command

	spread *Run // if not nil, it has all commands

	enclosing []*Run // the runs with reads among their writes
	trailing  []*Run // the runs of reads that may join the writes before them

	scripts   bool // a script was added, and makeReads has not looked at it
	guessing  bool // a call of a function has become a read
	begun     bool // a run has ended
	moved     bool // the rest has to be planned anew
	scattered bool // commands need the coordinator or wait for other tablets, so gather may find a better plan
	looked    bool // a run has ended that may complete a look
}

// call locates the reply to a command.
type call struct {
	place
	divided *divided // if not nil, the command has several places

	coordinated bool  // the coordinator executes the command
	waited      bool  // the command is a write that takes a further wave, because it waits for other tablets
	spread      bool  // the command is in a Spread request, and its keys lie in several tablets
	guessed     bool  // the command is an FCALL that has become a read
	misses      uint8 // second looks that have found a change
}

// place is the position of a command in a run.
type place struct {
	run *Run
	at  int
}

// New returns an empty plan.
func New(host Host) *Plan { return &Plan{host: host} }

// Begin prepares an empty plan for the next commands of a connection, which it groups by the given tablets. The host adds
// all commands before it executes any.
func (p *Plan) Begin(slots *slot.Map, c *Connection) {
	p.given, p.conn, p.rules = slots, c, p.host.Rules()
	if p.attempt = c.Attempt; c.Attempt != 0 {
		p.rules = Rules{}
	}
	p.use(slots)
	c.ordered = p.rules.Coordinator
	c.late = c.failed && p.host.Now() >= c.failedAt+aftermath
}

// followAttempt begins the plan again if the connection has got another attempt since Begin.
func (p *Plan) followAttempt() {
	if p.attempt != p.conn.Attempt {
		p.Begin(p.given, p.conn)
	}
}

// use sets the tablets by which commands are grouped.
func (p *Plan) use(slots *slot.Map) {
	if p.attempt != 0 && slots.Layout().IsMoving() { // no tablet serves the keys that move
		p.rules, p.conn.ordered = Rules{Coordinator: true, Divide: true}, true
	}
	p.slots, p.ordering = slots, p.rules.Coordinator && (slots.Len() > 1 || slots.Layout().IsMoving())
}

// Rules returns the rules that the plan follows.
func (p *Plan) Rules() Rules { return p.rules }

// Empty reports whether the plan has no commands.
func (p *Plan) Empty() bool { return len(p.calls) == 0 }

// Add adds a command on keys whose arguments have size bytes. It returns false if the keys lie in several tablets, the
// command cannot be divided, and there is no coordinator. The plan refers to the arguments until Clear.
func (p *Plan) Add(cmd *request.Command, size int, o Options) (c Call, ok bool) {
	p.followAttempt()
	p.scripts = p.scripts || cmd.Spec.IsScript()
	first, last, step := cmd.Spec.KeyRange(cmd.Args)
	if at := cmd.Spec.TargetOf(cmd.Args); first > last && at > 0 { // the number of the other keys is invalid
		first, last, step = at, at, 1
	}
	if first > last && p.slots.Len() > 1 {
		c, k := p.newCall()
		p.placeAlone(k, cmd, o)
		return c, true
	}
	tablet, one := uint32(0), true
	if first <= last {
		tablet = p.slots.TabletOf(cmd.Database, cmd.Args[first])
	}
	for i := first + step; i <= last && one; i += step {
		one = p.slots.TabletOf(cmd.Database, cmd.Args[i]) == tablet
	}
	if at := cmd.Spec.TargetOf(cmd.Args); at > 0 {
		one = one && p.slots.TabletOf(cmd.Database, cmd.Args[at]) == tablet
	}
	if one && cmd.Spec.Destination != nil {
		_, one = TabletOf(p.slots, *cmd)
	}
	if (!one || p.spread != nil) && p.spreads(cmd, size, o) {
		p.calls = append(p.calls, call{place: p.spread.add(cmd, size), spread: !one})
		return Call(len(p.calls) - 1), true
	}
	if !one {
		if cmd.Spec.Split == eval.None && !p.rules.Coordinator {
			return 0, false
		}
		tablet = Several
	}
	if cmd.Spec.IsScript() {
		return p.AddTo(tablet, p.shorten(tablet, *cmd, o), size, o), true
	}
	c, k := p.newCall()
	p.assign(k, tablet, cmd, size, o)
	p.noteEnclosable(c, cmd)
	return c, true
}

// AddTo is like Add for a command whose tablet the caller has found in the slots of Begin, such as a transaction. The tablet may
// be Several.
func (p *Plan) AddTo(tablet uint32, cmd request.Command, size int, o Options) Call {
	p.followAttempt()
	c, k := p.newCall()
	p.assign(k, tablet, &cmd, size, o)
	return c
}

func (p *Plan) newCall() (Call, *call) {
	if p.spread != nil {
		p.divideSpread(0)
	}
	p.calls = append(p.calls, call{})
	return Call(len(p.calls) - 1), &p.calls[len(p.calls)-1]
}

// assign decides who executes a command, and gives it its place or places.
func (p *Plan) assign(k *call, tablet uint32, cmd *request.Command, size int, o Options) {
	divisible := cmd.Spec.Split != eval.None
	switch {
	case p.ordering && Moving(p.slots, cmd):
		p.placeAtCoordinator(k, cmd, size, o)
	case tablet != Several && !p.ordering:
		k.place = p.place(tablet, p.floor, cmd, size, o)
	case cmd.Spec == specLoad: // no command waits for it
		k.place = p.place(tablet, 0, cmd, size, o)
	case tablet != Several:
		p.advance(cmd)
		k.place = p.placeInOrder(k, tablet, cmd, size, o)
	case divisible && (!p.rules.Coordinator || p.rules.Divide || !cmd.Spec.IsWrite()):
		p.placeDivided(k, cmd, o)
	case p.rules.OneLook && p.dividesReads(cmd):
		p.placeDivided(k, cmd, o)
	case p.rules.Coordinator:
		p.placeAtCoordinator(k, cmd, size, o)
	default:
		k.place = place{run: p.spare()}
		k.run.answers = [][]byte{resp.AppendError(nil, CrossSlot)}
	}
}

// place appends a command to the latest run of its tablet, or starts a new run. The run is in the given wave or a later one.
func (p *Plan) place(tablet uint32, wave int, cmd *request.Command, size int, o Options) place {
	write := cmd.Spec.IsWrite()
	r, at := p.latest(tablet)
	if write && r != nil && r.behind != nil {
		r = p.enclose(r, wave, cmd, size, o)
		p.last[at] = r
	}
	if write && r != nil && !r.request.Write {
		p.takeLeading(r, wave, cmd, size, o)
	}
	earliest := wave
	if r == nil || r.wave < wave || !r.takes(write, size, o) || p.guessing && r.endsWithScript() && !cmd.Spec.IsScript() {
		if r != nil {
			wave = max(wave, r.wave+1)
		}
		before := r
		r = p.begin(tablet, write, wave, o)
		if !write && p.mayPrecedeEnclosed(before, o) {
			r.behind = before
			if p.rules.Edges {
				p.trailing = append(p.trailing, r)
			}
		}
		if at < 0 {
			p.remember(tablet, r)
		} else {
			p.last[at] = r
		}
	}
	r.earliest = max(r.earliest, earliest)
	return p.fence(r.add(cmd, size))
}

// fence gives a write the attempt of the connection.
func (p *Plan) fence(at place) place {
	if p.attempt != 0 && at.run.request.Write {
		at.run.commands[at.at].Attempt = p.attempt
	}
	return at
}

// placeAlone gives a script without declared keys a run that follows all earlier commands and precedes all later ones.
func (p *Plan) placeAlone(k *call, cmd *request.Command, o Options) {
	r := p.begin(TabletWithoutKeys(p.slots, *cmd), cmd.Spec.IsWrite(), p.depth, Options{Copies: o.Copies})
	k.place, r.alone = p.fence(r.add(cmd, 0)), true
	p.floor, p.writableFloor, r.usesWritable = p.depth, p.depth, true
	if p.ordering {
		k.waited = r.wave > 0 && r.request.Write
		r.follows, r.anywhere = true, true
		p.joint, p.order.spec, p.scattered = nil, nil, true
	}
}

// latest returns the latest run of a tablet and its index in last, or nil and -1 if the tablet is new to the plan.
func (p *Plan) latest(tablet uint32) (*Run, int) {
	if len(p.last) > scanTablets {
		if i := *p.indexOf(tablet); i > 0 {
			return p.last[i-1], int(i - 1)
		}
		return nil, -1
	}
	for i := len(p.last) - 1; i >= 0; i-- {
		if p.last[i].request.Tablet == tablet {
			return p.last[i], i
		}
	}
	return nil, -1
}

// remember records the first run of a tablet.
func (p *Plan) remember(tablet uint32, r *Run) {
	p.last = append(p.last, r)
	switch n := len(p.last); {
	case n <= scanTablets:
	case n == scanTablets+1:
		if len(p.lastOf) < p.slots.Len() {
			p.lastOf = make([]int32, p.slots.Len())
		}
		for i, r := range p.last {
			*p.indexOf(r.request.Tablet) = int32(i + 1)
		}
	default:
		*p.indexOf(tablet) = int32(n)
	}
}

// indexOf returns the entry of a tablet in lastOf.
func (p *Plan) indexOf(tablet uint32) *int32 {
	i, _ := p.slots.Index(tablet)
	return &p.lastOf[i]
}

func (p *Plan) newRun() *Run { return &Run{plan: p, request: request.Request{Owner: p.host}} }

// spare returns an empty run that belongs to no wave.
func (p *Plan) spare() *Run {
	if p.used == len(p.runs) {
		p.runs = append(p.runs, p.newRun())
	}
	p.used++
	return p.runs[p.used-1]
}

// begin starts a run for a tablet.
func (p *Plan) begin(tablet uint32, write bool, wave int, o Options) *Run {
	r := p.spare()
	q := &r.request
	q.Write, q.Level, q.Copies, q.Named, q.ByQuorum, q.Coordinated = write, o.Level, o.Copies, false, false, false
	r.aim(p.slots, tablet)
	r.wave = wave
	p.reach(wave)
	p.waves[wave] = append(p.waves[wave], r)
	return r
}

// reach adds a wave to the plan if it is the next one.
func (p *Plan) reach(wave int) {
	if wave == len(p.waves) {
		p.waves = append(p.waves, nil)
	}
	p.depth = max(p.depth, wave+1)
}

// Next returns the runs whose requests may be sent now, together, or none if all commands have their replies. The host
// need not send all of them. It calls Next again when those that it has sent have ended.
func (p *Plan) Next() []*Run {
	p.prepare()
	for ; p.wave < p.depth; p.wave++ {
		if p.conn.failed {
			for _, r := range p.waves[p.wave] {
				if !r.done() {
					p.admit(r)
				}
			}
		}
		if p.begun {
			p.waves[p.wave] = slices.DeleteFunc(p.waves[p.wave], (*Run).done)
		}
		if runs := p.waves[p.wave]; len(runs) > 0 {
			return runs
		}
	}
	return nil
}

// prepare draws the conclusions from the requests that have ended.
func (p *Plan) prepare() {
	if p.conn.step != (step{}) {
		p.conn.endStep(p.host)
	}
	if p.scripts {
		p.makeReads()
	}
	if p.looked {
		p.compareLooks()
	}
	p.moved = p.moved || slices.ContainsFunc(p.enclosing, (*Run).mustSeparate)
	for p.moved || p.scattered && p.gather() {
		p.replan()
	}
	p.takeTrailing()
}

// Due returns a run that a command still waits for, or nil if the command has its reply. If all earlier commands have
// theirs, the host may send this run alone instead of its wave, and so hold few replies.
func (p *Plan) Due(c Call) *Run {
	p.prepare()
	k := &p.calls[c]
	for {
		at := k.due()
		if at.run == nil {
			return nil
		}
		r := at.run
		p.admit(r)
		if !r.done() {
			if r.follows || r.looks { // its later commands may wait for other runs
				r.limit = at.at + 1
			}
			return r
		}
	}
}

// due returns the first place of the command without a reply, or the zero place.
func (k *call) due() place {
	switch {
	case k.divided != nil:
		return k.divided.find(func(at place) bool { return !at.done() })
	case k.done():
		return place{}
	}
	return k.place
}

// Clear removes all commands; the plan is then as after Begin. It calls release with each value that Drop has not released.
func (p *Plan) Clear(release func(value []byte)) {
	p.clearWaves()
	clear(p.calls)
	p.calls, p.texts, p.begun, p.moved = p.calls[:0], nil, false, false
	p.scripts, p.guessing = false, false
	for i, r := range p.runs[:p.used] {
		for _, value := range r.values {
			if value != nil {
				release(value)
			}
		}
		if r.request.Failure != nil {
			p.runs[i] = p.newRun()
			continue
		}
		r.clear()
	}
	p.used = 0
	if p.slots != p.given || p.ordering {
		p.use(p.given)
	}
}

// clearWaves forgets the order of the runs.
func (p *Plan) clearWaves() {
	if len(p.last) > scanTablets {
		for _, r := range p.last {
			*p.indexOf(r.request.Tablet) = 0
		}
	}
	for w := range p.depth {
		p.waves[w] = p.waves[w][:0]
	}
	p.last, p.depth, p.wave, p.floor, p.writableFloor = p.last[:0], 0, 0, 0, 0
	p.enclosing, p.trailing, p.spread = p.enclosing[:0], p.trailing[:0], nil
	p.order, p.joint, p.scattered, p.looked = order{}, nil, false, false
}
