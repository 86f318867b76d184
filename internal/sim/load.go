package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// Load is a set of clients. Each sends one request after the other and records the results.
type Load struct {
	// OK counts the commands with a reply, Uncertain the writes that may have been applied, and Refused the commands
	// that were certainly not applied.
	OK, Uncertain, Refused int
	// Longest is the longest time that a request took.
	Longest time.Duration
	// ValueBytes bounds the length of a value. Most values are short.
	ValueBytes int

	w       *World
	at      []*Machine // the machines that clients use; any if there are none
	clients []*client
	keys    []*keyHistory // the keys in use, by index; the first ones have strings, the others collections
	strings int           // number of the first ones
	named   int           // number of keys so far
	values  int
	open    bool // clients continue to send requests
	think   time.Duration
	// batch bounds the number of commands in a request.
	batch int
	// copies is the number of replicas on which clients want some writes; 0 means that they want none. short counts those of which
	// the reply said that fewer replicas have them.
	copies uint8
	short  int

	pipeliners []*pipeliner
	pipelines  Pipelines

	runs int // requests so far
	// clockBehind is set while a wall clock is behind: a TTL that begins now may be cut short.
	clockBehind bool
	// moments makes clients use an absolute expiry for some keys, computed from right clocks.
	moments bool

	histories []*keyHistory // of all keys so far
	unjudged  int           // keys that attackers and pipeliners may have left
	ops       int
	since     time.Duration // failed counts the operations that began after it
	failed    int
	direct    int // reads that a session answered without its node's worker
	woken     int // clients that waited for data and got some
	// noted, if not nil, is called with the outcome of each command; the call is nil if no reply arrived in time.
	noted       func(*op, *Call)
	mayLackRoom bool // a disk has been low, so writes may answer OOM
}

// client is connected to one node at a time, and waits for each reply.
type client struct {
	l      *Load
	name   int
	chance *rand.Rand
	at     *Machine
	busy   bool
	// watched is the latest observe with a reply; the next request of the client is its exec.
	watched pendingOp
	// unserved is the latest command that has to wait for data, such as BLPOP; the client waits, and sends it again.
	unserved pendingOp
}

// replyTimeout is the time that a client waits for a reply: longer than a running node needs.
const replyTimeout = requestTimeout + 2*time.Second

// replyTimeout is the same for any Config.RequestTimeout.
func (w *World) replyTimeout() time.Duration {
	return replyTimeout - requestTimeout + w.cfg.RequestTimeout
}

const (
	// Keys in use of each kind. After maxOps operations, or maxUnknown operations with an unknown outcome, the clients
	// replace a key by a new one, so that its history can be checked.
	keysInUse = 18
	// collectionsInUse is the number of further keys with collections, two of each kind.
	collectionsInUse = 10
	// keysOfFormat3 is the number of further keys with documents, filters and guarded numbers.
	keysOfFormat3 = 6
	maxOps        = 120
	maxUnknown    = 5
	usualValue    = 4000 // bytes, at most
)

// keyKind determines the commands that clients use on a key.
type keyKind uint8

const (
	register keyKind = iota // SET, GET, SET NX GET, GETDEL, DEL
	counter                 // INCR, GET
	expiring                // SET PX, GET
	paired                  // MSET, MGET, MSETNX, DEL and transactions on two keys of a slot; SET, GETDEL, GET of the first
	hashed                  // HSET, HDEL, HMGET
	members                 // SADD, SREM, SMISMEMBER
	stream                  // XADD, XRANGE
	listed                  // LPUSH, RPUSH, LPOP, RPOP, LMOVE, BLPOP, LRANGE on two keys of a slot
	sorted                  // ZADD, ZINCRBY, ZREM, ZPOPMIN, ZPOPMAX, BZPOPMIN, ZRANGE
	document                // JSON.MERGE, JSON.DEL, JSON.GET
	filter                  // BF.INSERT, BF.MEXISTS, DEL
	guarded                 // INCREX, SET IFNE, DELEX IFEQ, GET
	cuckoo                  // CF.ADD, CF.COUNT, CF.MEXISTS, DEL
	countMin                // CMS.INCRBY, CMS.QUERY, DEL
	topK                    // TOPK.ADD, TOPK.COUNT, DEL
)

var kindNames = [...]string{
	"register", "counter", "expiring", "pair", "hash", "members", "stream", "list", "zset", "document", "filter", "guarded", "cuckoo", "count-min", "top-k",
}

// Load starts clients that use the given machines, or any if there are none.
func (w *World) Load(at ...*Machine) *Load {
	l := w.newLoad(8, 40*time.Millisecond, keysInUse, 0)
	l.at = at
	return l
}

// newLoad starts clients. keys is the number of keys in use at a time, to which those with collections are added.
func (w *World) newLoad(clients int, think time.Duration, keys, collections int) *Load {
	l := &Load{w: w, open: true, think: think, ValueBytes: usualValue, strings: keys}
	for i := range keys + collections {
		l.keys = append(l.keys, nil)
		l.rotate(i)
	}
	for i := range clients {
		c := l.newClient(i)
		l.clients = append(l.clients, c)
		w.after(between(c.chance, 0, think), c.next)
	}
	return l
}

func (l *Load) newClient(name int) *client {
	return &client{l: l, name: name, chance: l.w.generator("client %d", name)}
}

// rotate replaces the i-th key in use by a new one.
func (l *Load) rotate(i int) {
	kind := register
	switch i % 6 {
	case 2, 3:
		kind = counter
	case 4:
		kind = expiring
	case 5:
		kind = paired
	}
	if i >= l.strings {
		kind = hashed + keyKind((i-l.strings)%5)
	}
	if later := i - l.strings - collectionsInUse; later >= 0 {
		kind = document + keyKind(later%3)
		if later >= keysOfFormat3 {
			kind = cuckoo + keyKind(later%sketchKeys)
		}
	}
	l.named++
	k := &keyHistory{name: fmt.Sprintf("%s%d", kindNames[kind][:1], l.named), kind: kind}
	if kind == paired || kind == listed {
		k.name = fmt.Sprintf("{%s}a", k.name)
	}
	l.keys[i] = k
	l.histories = append(l.histories, k)
}

// next sends the client's next request.
func (c *client) next() {
	l := c.l
	if !l.open {
		return
	}
	if c.at == nil || c.at.proc == nil || c.chance.IntN(40) == 0 {
		c.at = l.w.serving(c.chance, l.at...)
	}
	if c.at == nil {
		l.w.after(between(c.chance, 50*time.Millisecond, 200*time.Millisecond), c.next)
		return
	}
	i := c.chance.IntN(len(l.keys))
	if k := l.keys[i]; len(k.ops) >= maxOps || k.unknown >= maxUnknown {
		l.rotate(i)
	}
	if c.unserved.k != nil {
		run := []pendingOp{c.unserved}
		c.unserved = pendingOp{}
		c.askAll(run, c.pause)
		return
	}
	run := []pendingOp{c.watched}
	if c.watched.k == nil {
		run = c.more(pendingOp{k: l.keys[i], o: c.draw(l.keys[i])})
	}
	c.watched = pendingOp{}
	c.askAll(run, c.pause)
}

// pause lets the client send its next request after a while.
func (c *client) pause() { c.l.w.after(between(c.chance, 0, 2*c.l.think), c.next) }

// pendingOp is a command for a key that has not been sent yet.
type pendingOp struct {
	k     *keyHistory
	o     op
	waits bool // the command waits for data
}

// more adds commands to the first one of a request, if requests may have several. They concern the same tablet, and are
// all reads or all writes.
func (c *client) more(first pendingOp) []pendingOp {
	l, run := c.l, []pendingOp{first}
	if l.batch < 2 {
		return run
	}
	for range c.chance.IntN(l.batch) {
		k := first.k
		if c.chance.IntN(2) == 0 {
			k = l.keys[c.chance.IntN(len(l.keys))]
		}
		if o := c.draw(k); l.tabletOf(k) == l.tabletOf(first.k) && o.verb.reads() == first.o.verb.reads() {
			run = append(run, pendingOp{k: k, o: o})
		}
	}
	return run
}

func (l *Load) tabletOf(k *keyHistory) uint32 {
	return l.w.slots.Tablet(slot.Of([]byte(k.name)))
}

// serving returns a machine with a node that accepts requests, or nil. It chooses one of the given machines, if any.
func (w *World) serving(r *rand.Rand, among ...*Machine) *Machine {
	var all []*Machine
	for _, m := range w.machines {
		if m.proc != nil && m.proc.core.Slots() != nil && (len(among) == 0 || slices.Contains(among, m)) {
			all = append(all, m)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all[r.IntN(len(all))]
}

// draw chooses a command.
func (c *client) draw(k *keyHistory) op {
	l, n := c.l, c.chance.IntN(100)
	value := func() string {
		l.values++
		v := fmt.Sprintf("v%d", l.values)
		if c.chance.IntN(16) == 0 {
			v += strings.Repeat(".", c.chance.IntN(l.ValueBytes))
		}
		return v
	}
	switch k.kind {
	case counter:
		if n < 40 {
			return op{verb: get}
		}
		return op{verb: incr}
	case expiring:
		if n < 70 {
			return op{verb: get}
		}
		return op{verb: setPX, arg: value(), ttl: between(c.chance, 20*time.Millisecond, 8*time.Second).Truncate(time.Millisecond)}
	case paired:
		switch {
		case n < 25:
			return op{verb: mget}
		case n < 40:
			return op{verb: observe}
		case n < 50:
			return op{verb: trade, arg: value()}
		case n < 65:
			return op{verb: mset, arg: value()}
		case n < 75:
			return op{verb: msetNX, arg: value()}
		case n < 85:
			return op{verb: mdel}
		case n < 90:
			return op{verb: set1, arg: value()}
		case n < 95:
			return op{verb: getDel}
		}
		return op{verb: get}
	case hashed, members, stream, listed, sorted, document, filter, guarded, cuckoo, countMin, topK:
		return c.drawCollection(k, value)
	}
	switch {
	case n < 45:
		return op{verb: get}
	case n < 75:
		return op{verb: set1, arg: value()}
	case n < 85:
		return op{verb: setNX, arg: value()}
	case n < 95:
		return op{verb: getDel}
	}
	return op{verb: del}
}

// ask sends a command and records its outcome, then calls then.
func (c *client) ask(k *keyHistory, o op, then func()) { c.askAll([]pendingOp{{k: k, o: o}}, then) }

// askAll is like ask for all commands of one request.
func (c *client) askAll(run []pendingOp, then func()) {
	l := c.l
	var commands [][]string
	var places []int // indexes in the keys' histories
	l.runs++
	for i := range run {
		k, o := run[i].k, &run[i].o
		o.client, o.run, o.at, o.call, o.ret, o.loose = c.name, l.runs, c.at.index, l.w.now, unknownEnd, l.clockBehind
		if l.moments && o.ttl.Milliseconds()%2 == 1 {
			o.until = epoch + (l.w.now + o.ttl).Milliseconds()
		}
		switch known := c.at.proc.core.Slots(); {
		case known == nil:
		case o.verb == observe:
			o.layout = known.Layout()
		case o.verb == exec && known.Layout().MovesBegun() > 0:
			o.mark = o.layout.Mark(DatabaseOf(k.name), []byte(k.name))
		}
		places = append(places, len(k.ops))
		k.ops = append(k.ops, *o)
		k.busy++
		commands = append(commands, o.command(k.name))
	}
	c.busy = true
	over := false
	end := func(q *Call) {
		if over {
			return
		}
		over = true
		c.busy = false
		for i, x := range run {
			x.k.busy--
			o := &x.k.ops[places[i]]
			l.judge(x.k, o, q, i)
			if o.verb == observe && o.known && l.open {
				l.values++
				c.watched = pendingOp{k: x.k, o: op{verb: exec, arg: fmt.Sprintf("v%d", l.values), seen: o.reply, layout: o.layout}}
			}
			if o.verb == exec && l.w.residents != nil {
				o.moved = l.w.mayHaveMoved(o, x.k.name)
			}
			if o.unserved() {
				c.unserved = pendingOp{k: x.k, o: op{verb: o.verb}, waits: true}
			}
			if x.waits && o.known {
				l.woken++
			}
		}
		then()
	}
	level := request.Level{}
	if run[0].o.verb.reads() && c.chance.IntN(3) == 0 {
		level.Kind = request.Quorum // as linearizable as those of the leader
	}
	copies := uint8(0)
	if l.copies > 0 && len(run) == 1 && run[0].o.verb == set1 && c.chance.IntN(2) == 0 {
		copies = l.copies
	}
	call, limit := &Call{level: level, copies: copies, then: end}, l.w.replyTimeout()
	if run[0].waits {
		limit += longestWait
		c.at.await(call, commands[0])
	} else {
		c.at.send(call, commands)
	}
	overdue := func(after time.Duration) {
		if p := call.p; p.m.proc == p && !p.paused && l.w.now-p.woke >= after {
			l.w.violateKey(run[0].k.name, "a request has no end after %v: %s at n%d", l.w.now-run[0].o.call, commands, run[0].o.at)
		}
	}
	l.w.after(limit, func() {
		switch {
		case over:
		case run[0].waits: // it outlasts an outage, but not its client, whose socket times out now
			call.host.disconnect()
			l.w.after(l.w.replyTimeout(), func() {
				if !call.host.over {
					overdue(l.w.replyTimeout())
				}
			})
		default:
			overdue(limit)
		}
		end(nil)
	})
}

// judge records the outcome of the i-th command of a request in its key's history.
func (l *Load) judge(k *keyHistory, o *op, q *Call, i int) {
	l.ops++
	if q != nil {
		l.Longest = max(l.Longest, q.Took)
	}
	if l.noted != nil {
		l.noted(o, q)
	}
	write := !o.verb.reads()
	if o.call >= l.since && (q == nil || !q.OK()) {
		l.failed++
	}
	lost := func() {
		if write {
			k.unknown++
			l.Uncertain++
			return
		}
		o.void = true
	}
	switch {
	case q == nil || q.gone:
		o.reply = "?"
		lost()
		return
	case q.OK():
		reply, told := q.ReplyTo(i)
		if !told { // the node left this command for another request, so it was not applied
			o.void, o.ret, o.reply = true, l.w.now, "left out"
			return
		}
		if l.mayLackRoom && write && strings.HasPrefix(reply, "-OOM") { // a script is refused at its first write, so it must have no effect
			l.Refused++
			o.void, o.ret, o.reply = true, l.w.now, "OOM"
			return
		}
		o.known, o.ret, o.reply = true, l.w.now, reply
		if q.copies > 0 {
			l.checkCopies(k, o, q.copies, q.req.Tablet)
		}
		l.OK++
		if q.direct {
			l.direct++
		}
		return
	}
	o.reply = q.Outcome().Word()
	switch q.Outcome() {
	case request.DiskFull:
		if !l.mayLackRoom {
			l.w.violateKey(k.name, "%v answers %s", o.command(k.name), q.Reply())
		}
		fallthrough
	case request.NotLeader, request.Busy, request.NoMajority:
		// Certainly not applied: a client that sees its effect has found a violation.
		l.Refused++
		o.void, o.ret = true, l.w.now
	case request.Unknown, request.Forgotten:
		if !write {
			l.w.violateKey(k.name, "a read is uncertain: %s", q.Reply())
		}
		lost()
	default:
		l.w.violateKey(k.name, "%v answers %s", o.command(k.name), q.Reply())
	}
}

// Stop ends the load and waits for the last replies.
func (l *Load) Stop() {
	l.open = false
	// In a far world, the requests of one pipeline together take longer than a reply may. Each of them has its own bound.
	var travel time.Duration
	for _, m := range l.w.machines {
		travel = max(travel, pipelineLength*commandTrips*l.w.path(l.w.machines[0], m).RoundTrip)
	}
	if !l.w.Until(l.w.replyTimeout()+longestWait+sec+travel, l.idle) && len(l.w.violations) == 0 {
		l.w.violate("clients still wait for an answer")
	}
}

// Check reads all keys that the clients used and checks the results of all commands. A wrong one is a violation.
func (l *Load) Check() {
	if l.OK == 0 {
		l.w.violate("no command had a reply")
	}
	if l.readAll() {
		_ = l.checkHistories(context.Background()) // it is never cancelled
	}
}

// readAll reads every key that clients ever used, so that the histories reveal lost writes.
func (l *Load) readAll() bool {
	w := l.w
	next, left := 0, len(l.histories)
	var read func(c *client)
	read = func(c *client) {
		if next == len(l.histories) {
			return
		}
		k := l.histories[next]
		next++
		c.at = w.serving(c.chance)
		look := k.kind.look()
		look.exact = true
		c.ask(k, look, func() { left--; read(c) })
	}
	before := l.Refused
	for _, c := range l.clients {
		read(c)
	}
	if !w.Until(5*time.Minute, func() bool { return left == 0 }) || l.Refused > before {
		if len(w.violations) == 0 {
			w.violate("%d of %d keys could not be read in the end", left+l.Refused-before, len(l.histories))
		}
		return false
	}
	return true
}

// checkHistories checks the history of every key for linearizability. It returns an error when ctx is cancelled.
func (l *Load) checkHistories(ctx context.Context) error {
	for _, k := range l.histories {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("stopped while histories were judged: %w", err)
		}
		if why, wrong := k.check(); why != "" {
			l.w.violateKey(k.name, "%s", why)
			if wrong != nil {
				l.w.violations[0].At = wrong.ret
			}
			return nil
		}
	}
	return nil
}

// idle reports whether no client waits for a reply.
func (l *Load) idle() bool {
	for _, c := range l.clients {
		if c.busy {
			return false
		}
	}
	return !slices.ContainsFunc(l.pipeliners, func(c *pipeliner) bool { return c.busy || !c.last })
}
