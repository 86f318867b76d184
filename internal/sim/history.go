package sim

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/quorddb/quord/internal/base/slot"
)

// verb is a command of a client.
type verb uint8

const (
	get verb = iota
	set1
	setPX
	setNX // SET NX GET: sets an absent key and returns the old value
	getDel
	del
	incr
	// On a pair of keys:
	mget
	mset
	msetNX
	mdel
	// Transactions on a pair of keys:
	trade   // sets both and returns their old values
	observe // returns both values and their versions, for exec
	exec    // sets both if they have not changed since observe
	// On collections:
	hmget
	hset
	hdel
	smismember
	sadd
	srem
	xrange
	xadd
	// On a pair of lists:
	lists // returns the elements of both
	lpush
	rpush
	lpop
	rpop
	lmove // from one list to the other
	blpop
	// On sorted sets:
	zrange
	zadd
	zincrby
	zrem
	zpopmin
	zpopmax
	bzpopmin
	// On documents, filters and guarded numbers:
	jsonGet
	jsonMerge
	jsonDel
	bfMExists
	bfInsert
	increx
	setIfNE
	delexIfEQ
	// The commands on sketches.
	cfMExists
	cfAdd
	cmsQuery
	cmsIncrBy
	topKCount
	topKAdd
)

// reads reports whether a command is a read.
func (v verb) reads() bool {
	switch v {
	case get, mget, observe, hmget, smismember, xrange, lists, zrange, jsonGet, bfMExists, cfMExists, cmsQuery, topKCount:
		return true
	}
	return false
}

// op is one command of a client with its result.
type op struct {
	verb   verb
	arg    string
	part   int // a field or a member, see collection.go; the first or the second list
	ttl    time.Duration
	until  int64 // absolute expiry in milliseconds since 1970; 0 for a relative TTL
	client int
	run    int // the request: its commands on one key are applied together, in order
	at     int // index of the contacted machine
	call   time.Duration
	ret    time.Duration // unknownEnd while the outcome is unknown
	known  bool          // a reply has arrived
	void   bool          // the command had no effect and returned no result
	loose  bool          // its TTL may be cut short
	exact  bool          // all clocks have been right for a while, so expired keys must be gone
	seen   string        // the reply to observe, for exec
	reply  string
	// layout is that of the node of observe before it, also for its exec. moved is set for an exec whose keys may have moved since.
	layout *slot.Layout
	mark   slot.Mark
	moved  bool
}

// unknownEnd is the end of a command that may still be applied at any time.
const unknownEnd = time.Duration(math.MaxInt64)

func (o *op) command(key string) []string {
	switch o.verb {
	case set1:
		return []string{"SET", key, o.arg}
	case setPX:
		if o.until > 0 {
			return []string{"SET", key, o.arg, "PXAT", strconv.FormatInt(o.until, 10)}
		}
		return []string{"SET", key, o.arg, "PX", strconv.FormatInt(o.ttl.Milliseconds(), 10)}
	case setNX:
		return []string{"SET", key, o.arg, "NX", "GET"}
	case getDel:
		return []string{"GETDEL", key}
	case del:
		return []string{"DEL", key}
	case incr:
		return []string{"INCR", key}
	case mget:
		return []string{"MGET", key, partner(key)}
	case mset:
		return []string{"MSET", key, o.arg, partner(key), o.arg}
	case msetNX:
		return []string{"MSETNX", key, o.arg, partner(key), o.arg}
	case mdel:
		return []string{"DEL", key, partner(key)}
	case trade, observe, exec:
		return o.transaction(key)
	}
	switch {
	case o.verb >= cfMExists:
		return o.sketchCommand(key)
	case o.verb >= jsonGet:
		return o.commandOfFormat3(key)
	case o.verb >= zrange:
		return o.sortedSetCommand(key)
	case o.verb >= lists:
		return o.listCommand(key)
	case o.verb >= hmget:
		return o.collectionCommand(key)
	}
	return []string{"GET", key}
}

// value returns the value in the reply, and whether there is one.
func (o *op) value() (string, bool) {
	return value(o.reply)
}

func value(reply string) (string, bool) {
	if reply == "_\r\n" {
		return "", false
	}
	if strings.HasPrefix(reply, "$") {
		_, v, _ := strings.Cut(reply, "\r\n")
		return strings.TrimSuffix(v, "\r\n"), true
	}
	return strings.TrimSuffix(reply[1:], "\r\n"), true
}

// keyHistory holds all operations of clients on one key, or on a pair of keys.
type keyHistory struct {
	name    string
	kind    keyKind
	ops     []op
	busy    int
	unknown int
}

// state is the model's state of a key: its value, the earliest time at which it may have expired, and the latest one if
// all clocks are right; 0 means never.
type state struct {
	value           string
	there           bool
	soonest, latest time.Duration
}

// A tablet's time may run faster or slower than real time by a tenth while it catches up, and may step if one clock is
// a second behind the majority. So a key may expire earlier or later than its TTL by these amounts.
const (
	fastest   = 0.88
	slowest   = 1.12
	stepAhead = 1200 * time.Millisecond
)

// model applies one request to a key, atomically.
var model = porcupine.Model{
	Init: func() any { return state{} },
	Step: func(before, input, _ any) (bool, any) { return steps(before.(state), input.([]*op), step) },
}

// steps applies the commands of a request one after the other.
func steps[S any](s S, run []*op, step func(S, *op) (bool, S)) (ok bool, next S) {
	for _, o := range run {
		if ok, s = step(s, o); !ok {
			return false, s
		}
	}
	return true, s
}

func step(s state, o *op) (ok bool, next state) {
	// seen checks the returned value against the state. Without a value, the key must be absent or may have expired.
	seen := func() (bool, state) {
		v, there := o.value()
		if there {
			overdue := o.exact && s.latest > 0 && o.call > s.latest
			return s.there && v == s.value && !overdue, s
		}
		return !s.there || s.soonest > 0 && o.ret >= s.soonest, state{}
	}
	switch o.verb {
	case get:
		return seen()
	case set1:
		return !o.known || o.reply == "+OK\r\n", state{value: o.arg, there: true}
	case setPX:
		soonest := o.call + max(time.Duration(fastest*float64(o.ttl))-stepAhead, 1)
		if o.loose {
			soonest = o.call + 1
		}
		latest := unknownEnd
		if o.known {
			latest = o.ret + time.Duration(slowest*float64(o.ttl)) + stepAhead
		}
		return !o.known || o.reply == "+OK\r\n", state{o.arg, true, soonest, latest}
	case setNX:
		after := s
		if !s.there {
			after = state{value: o.arg, there: true}
		}
		if !o.known {
			return true, after
		}
		ok, _ := seen()
		return ok, after
	case getDel:
		if !o.known {
			return true, state{}
		}
		ok, _ := seen()
		return ok, state{}
	case del:
		want := ":0\r\n"
		if s.there {
			want = ":1\r\n"
		}
		return !o.known || o.reply == want, state{}
	default:
		n, _ := strconv.Atoi(s.value) // an absent counter is 0
		n++
		v := strconv.Itoa(n)
		return !o.known || o.reply == ":"+v+"\r\n", state{value: v, there: true}
	}
}

// judgeTimeout bounds the check of one key's history, in real time. A check needs milliseconds; a history that takes
// longer is reported.
const judgeTimeout = 30 * time.Second

// check checks that a key's history is linearizable: each command must take effect at one moment between its request
// and its reply. For a history that is not, wrong is the first reply that contradicts the earlier operations.
func (k *keyHistory) check() (why string, wrong *op) {
	switch k.judge(unknownEnd) {
	case porcupine.Ok:
		return "", nil
	case porcupine.Unknown:
		return fmt.Sprintf("the history of %s, %s, could not be judged", k.name, plural(len(k.ops), "operation")), nil
	}
	// If a prefix of a history is not linearizable, no extension is: a binary search finds the shortest one.
	var ends []*op
	for i := range k.ops {
		if k.ops[i].known {
			ends = append(ends, &k.ops[i])
		}
	}
	slices.SortStableFunc(ends, func(a, b *op) int { return cmp.Compare(a.ret, b.ret) })
	n, _ := slices.BinarySearchFunc(ends, 0, func(o *op, _ int) int {
		if k.judge(o.ret) == porcupine.Illegal {
			return 1
		}
		return -1
	})
	wrong = ends[min(n, len(ends)-1)]
	reason := "which fits with nothing"
	if other := k.otherPop(wrong); other != nil {
		reason = fmt.Sprintf("which client %d has popped, too", other.client)
	}
	return fmt.Sprintf("the history of %s is not linearizable: client %d is answered %s to %s, %s",
		k.name, wrong.client, say(wrong.reply), strings.Join(wrong.command(k.name), " "), reason), wrong
}

// judge checks the history up to the given time.
func (k *keyHistory) judge(until time.Duration) porcupine.CheckResult {
	var events []porcupine.Operation
	last := 0 // the previous event's request
	for i := range k.ops {
		o := &k.ops[i]
		if o.call > until || o.void {
			continue
		}
		if o.ret > until { // still in flight at that time
			pending := *o
			pending.known, pending.ret = false, unknownEnd
			o = &pending
		}
		switch {
		case !o.known && o.verb.reads():
		case o.run == last && last > 0:
			e := &events[len(events)-1]
			e.Input = append(e.Input.([]*op), o)
		default:
			events = append(events, porcupine.Operation{ClientId: o.client, Input: []*op{o}, Call: int64(o.call), Return: int64(o.ret)})
			last = o.run
		}
	}
	if k.kind == stream {
		events = settleEntries(events)
	}
	return porcupine.CheckOperationsTimeout(k.kind.model(), events, judgeTimeout)
}

// lines describes the operations on the key, each at the time of its request.
func (k *keyHistory) lines() []line {
	ops := slices.Clone(k.ops)
	slices.SortStableFunc(ops, func(a, b op) int { return cmp.Compare(a.call, b.call) })
	var out []line
	for i := range ops {
		o := &ops[i]
		cmd := o.command(k.name)
		for j := range cmd {
			cmd[j] = brief(cmd[j])
		}
		end := "no answer was seen"
		if o.ret != unknownEnd {
			end = fmt.Sprintf("%s after %v", say(o.reply), (o.ret - o.call).Round(10*time.Microsecond))
		} else if o.reply != "" && o.reply != "?" {
			end = o.reply
		}
		out = append(out, line{o.call, -1, fmt.Sprintf("client %d at n%d: %s -> %s", o.client, o.at, strings.Join(cmd, " "), end)})
	}
	return out
}
