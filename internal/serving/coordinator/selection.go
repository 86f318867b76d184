package coordinator

import (
	"cmp"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// The requests in the queue are concurrent, so any order of them is right. The first one decides the kind of the next batch, which takes
// only requests of that kind. So the two kinds alternate, and a few scripts do not keep the other requests from being divided.

const (
	// A batch takes the waiting requests up to maxCommands commands, or maxBatchBytes of them.
	maxCommands   = 4096
	maxBatchBytes = 8 << 20
	// maxDividedBytes is the same for a divided batch, and bounds each of its requests. So its changes mostly fit into one Prepare.
	maxDividedBytes = 3 << 19
	// scriptCommands is what a command counts that may use keys which it does not name.
	scriptCommands = 16
	// Up to fewCommands divisible commands join a central batch, which costs less than a batch of their own.
	fewCommands = 32
	// A tablet that has just fallen silent may only be slow. For doubtFor, batches take at most doubtCommands. A full central batch would
	// mostly be wasted on the tablet's keys, and keep a busy coordinator from hearing the other tablets in time.
	doubtFor      = time.Second
	doubtCommands = 128
)

// mayDivide reports whether the tablets can evaluate commands now. Otherwise they would refuse, or might not answer.
func (c *Coordinator) mayDivide(cfg *statemachine.DraftConfig) bool {
	l := cfg.Layout
	return c.group.Format().Has(format.DividedBatches) && c.node.Now >= c.dividing.pausedUntil && len(c.silence.tablets) == 0 &&
		(l == nil || !l.Changing && !l.Moving) && !cfg.Role.IsStandby() && c.host.Room(0) == request.Accepted
}

// chooseKind reports whether the next batch is divided, and whether it is a central one that takes all requests.
func (c *Coordinator) chooseKind(cfg *statemachine.DraftConfig) (divided, mixed bool) {
	if !c.mayDivide(cfg) {
		return false, true
	}
	divisible, others := 0, 0
	for _, p := range c.queue {
		if p.divisible = p.divisible && p.problem == "" && p.bytes <= maxDividedBytes && !meetsLimit(cfg, p.commands); p.divisible {
			divisible += len(p.commands)
		} else {
			others++
		}
	}
	r, first := &c.retry, c.queue[0]
	secondPrepare := cfg.History != 0 && !c.group.Format().Has(format.RecordsWithCommits) // takes longer than a fetch
	if (others > 0 || secondPrepare) && divisible <= fewCommands || first.divisible && (r.whole || r.all || r.alone || r.format != 0) {
		return false, true
	}
	return first.divisible, false
}

// meetsLimit reports whether a command may add to a keyspace that is full.
func meetsLimit(cfg *statemachine.DraftConfig, commands []request.Command) bool {
	for i := 0; i < len(commands) && (cfg.Keyspaces != nil || cfg.Behind != nil); i++ {
		if c := &commands[i]; cfg.Keyspaces != nil && cfg.Keyspaces.Refusal(c) != "" || cfg.Behind != nil && cfg.Behind.MayGrow(c) {
			return true
		}
	}
	return false
}

// take moves requests from the queue to the batch, and reports whether the batch is to be divided.
func (b *batch) take(cfg *statemachine.DraftConfig) (divided bool) {
	c := b.c
	divided, mixed := c.chooseKind(cfg)
	slots, maxBytes := c.node.Slots(), maxBatchBytes
	room := room{
		slots: slots, commands: maxCommands, divided: divided,
		tablets: make([]struct{ keys, named int32 }, slots.Len()), keys: make(map[uint32]struct{}, c.dividing.keys),
	}
	if divided {
		room.commands, maxBytes = cmp.Or(c.dividing.commands, maxCommands), maxDividedBytes
	}
	if len(c.silence.tablets) > 0 && c.node.Now < c.silence.doubtUntil {
		room.commands = doubtCommands
	}
	if c.retry.alone {
		room.commands = 1
	}
	var passed []*pending
	commands := 0
	for size, full := 0, false; len(c.queue) > 0 && size < maxBytes && !full; {
		p := c.pop()
		if !mixed && p.divisible != divided {
			passed = append(passed, p)
			continue
		}
		if c.group.Knows(p.id) {
			c.repeat(p)
			continue
		}
		n := room.takes(p.commands)
		// Only the first request is cut short. The rest of another one could not overtake later ones.
		if full = n < len(p.commands); full && commands > 0 {
			passed = append(passed, p)
			break
		}
		divided = divided && n > 0 // a command with more keys runs alone, and locks whole tablets
		b.requests, size, commands = append(b.requests, p), size+p.bytes, commands+max(n, 1)
	}
	if len(passed) > 0 {
		c.requeue(passed)
	}
	b.items, c.dividing.keys = itemsOf(b.requests, commands), len(room.keys)
	return divided
}

// itemsOf returns the items for the first n commands of some requests.
func itemsOf(requests []*pending, n int) []item {
	items := make([]item, 0, n)
	for _, p := range requests {
		items = append(items, item{request: p, command: &p.commands[0], problem: p.problem})
		for i := 1; i < len(p.commands) && len(items) < n; i++ {
			items = append(items, item{request: p, command: &p.commands[i]})
		}
	}
	return items
}

// room tells when a batch is full: before it names so many keys of a tablet that it would lock all of it.
type room struct {
	slots    *slot.Map
	commands int // that still fit
	divided  bool
	tablets  []struct{ keys, named int32 } // by their positions: the different keys, and how often they are named
	keys     map[uint32]struct{}           // by txn.Hash
}

// takes returns how many of the first commands fit. If these are not all, the room must not be used again.
func (r *room) takes(commands []request.Command) int {
	for i := range commands {
		c := &commands[i]
		if r.commands--; !r.divided && c.UsesOtherKeys() {
			r.commands -= scriptCommands - 1
		}
		if r.commands < 0 || !c.EachKey(r.takesKey) {
			return i
		}
	}
	return len(commands)
}

func (r *room) takesKey(database uint8, key []byte) bool {
	at, _ := r.slots.Index(r.slots.TabletOf(database, key))
	t, before := &r.tablets[at], len(r.keys)
	r.keys[txn.Hash(database, key)] = struct{}{}
	t.keys, t.named = t.keys+int32(len(r.keys)-before), t.named+1
	return t.keys <= txn.MaxKeys && (t.named <= txn.MaxShared || !r.divided)
}
