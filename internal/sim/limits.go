package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// The keyspaces of the hoard. The keys of all other clients, and those with hoardKept, must stay whatever the limits are.
var (
	hoardCache    = slot.Keyspace{Prefix: "~"}
	hoardInner    = slot.Keyspace{Prefix: "~in:"}
	hoardKept     = slot.Keyspace{Prefix: "~in:kept:"} // has noeviction
	hoardDatabase = slot.Keyspace{Database: 9}
	// hoardCounted are prefixes of other clients. They get a policy, but no limit.
	hoardCounted = []slot.Keyspace{{Prefix: "r"}, {Prefix: "e"}, {Prefix: "fill"}, {Prefix: "{"}}
)

// hoard is a client that overflows keyspaces with limits: with commands, scripts, and batches across tablets.
type hoard struct {
	r      *run
	chance *rand.Rand
	// The keys with hoardKept are written once each. stored have been acknowledged, and refused have got OOM.
	names           int
	stored, refused []hoardKey
}

type hoardKey struct {
	database uint8
	name     string
}

// ration changes the limit of a keyspace. Its first call starts the hoard.
func ration(r *run, f Fault) {
	chance := r.w.faultChance(f)
	p := r.w.serving(chance)
	if p == nil || r.load == nil {
		return
	}
	if r.hoard == nil {
		r.hoard = &hoard{r: r, chance: r.w.generator("hoard")}
		r.hoard.write()
	}
	policies := eviction.PolicyNames()
	c := policy.Change{Policy: policy.Policy{Limit: policy.Limit{MaxMemory: 1<<10 + int64(f.Size*(16<<10)), Eviction: policies[chance.IntN(len(policies))]}}}
	c.Keyspace = []slot.Keyspace{hoardCache, hoardCache, hoardInner, hoardDatabase, hoardCounted[chance.IntN(len(hoardCounted))]}[chance.IntN(5)]
	if slices.Contains(hoardCounted, c.Keyspace) {
		c.MaxMemory = 0
	}
	if chance.IntN(5) == 0 {
		c.Limit, c.EndMaxMemory, c.EndEviction = policy.Limit{}, true, true
	}
	r.begin(f, "an operator gives %s the limit %+v", c.Keyspace, c.Limit)
	kept := policy.Change{Policy: policy.Policy{Keyspace: hoardKept, Limit: policy.Limit{MaxMemory: 1<<10 + chance.Int64N(32<<10), Eviction: "noeviction"}}}
	p.Do(func(node *core.Core) {
		node.Change(registry.Command{ChangePolicy: &kept}, func(err error) { // first, or the others would have its keys
			if err == nil {
				node.Change(registry.Command{ChangePolicy: &c}, func(err error) { r.w.logf("the limit of %s: %v", c.Keyspace, orYes(err)) })
			}
		})
	})
}

// write sends a write now and then, as long as there are faults.
func (h *hoard) write() {
	w, chance := h.r.w, h.chance
	if h.r.phase != "faults" {
		return
	}
	w.after(between(chance, 0, 60*ms), h.write)
	m := w.serving(chance)
	if m == nil {
		return
	}
	database := []uint8{0, 1, hoardDatabase.Database}[chance.IntN(3)]
	key := func() string {
		prefixes := []string{hoardCache.Prefix, hoardInner.Prefix, "hoard"}
		if database != hoardDatabase.Database {
			prefixes = prefixes[:2]
		}
		return prefixes[chance.IntN(len(prefixes))] + itoa(chance.IntN(200))
	}
	send := func(then func(*Call), args ...string) {
		c := Command(args...)
		c.Database = database
		w.note('Q', m.index, len(args), []byte(strings.Join(args, " ")))
		m.sendCommands(&Call{then: then, name: [][]string{args}}, []request.Command{c})
	}
	value := strings.Repeat("v", chance.IntN(400))
	switch chance.IntN(8) {
	case 0:
		h.names++
		k := hoardKey{database, hoardKept.Prefix + itoa(h.names)}
		send(func(c *Call) {
			switch {
			case c.OK() && strings.HasPrefix(c.Reply(), "-OOM"):
				h.refused = append(h.refused, k)
			case c.OK() && c.Reply() == "+OK\r\n":
				h.stored = append(h.stored, k)
			}
		}, "SET", k.name, value, "EX", "100000")
	case 1:
		send(nil, "SET", key(), value, "PX", itoa(1+chance.IntN(20_000)))
	case 2:
		k := key()
		send(nil, "HSET", k, itoa(chance.IntN(10)), value)
		h.names++
		field := "once" + itoa(h.names)
		send(func(c *Call) { // a write that waits for evictions changes its number
			if c.OK() && c.Reply() == ":2\r\n" {
				w.violate("HINCRBY %s %s was executed twice", k, field)
			}
		}, "HINCRBY", k, field, "1")
	case 3:
		send(nil, "GET", key())
	case 4:
		send(nil, "EVAL", "redis.pcall('APPEND', KEYS[1], ARGV[1]) return redis.call('SET', '~in:{' .. KEYS[1] .. '}', ARGV[1])", "1", key(), value)
	case 5:
		c := Command([][]string{{"MSET", key(), value, key(), value}, {"RENAME", key(), key()}}[chance.IntN(2)]...)
		c.Database = database
		if m.proc.core.Rules().Coordinator {
			m.Coordinate(c)
		}
	default:
		send(nil, "SET", key(), value)
	}
}

// check waits until each node knows the true size of each keyspace, and none that can evict exceeds its limit. No key with hoardKept may be
// lost. It returns the number of the hoard's keys.
func (h *hoard) check() (keys int) {
	var found []hoardKey
	h.r.within(30*sec, func() (why string) {
		found, why = h.wrongSizes()
		return why
	})
	for _, k := range h.stored {
		if !h.r.broken() && !slices.Contains(found, k) {
			h.r.w.violate("%q of database %d is lost, although its keyspace evicts nothing", k.name, k.database)
		}
	}
	for _, k := range h.refused {
		if slices.Contains(found, k) {
			h.r.w.violate("%q of database %d is stored, although it was refused with OOM", k.name, k.database)
		}
	}
	return len(found)
}

// wrongSizes compares the sizes of the keyspaces with the keys in the stores of the leaders, and returns those of the hoard.
func (h *hoard) wrongSizes() (found []hoardKey, why string) {
	w := h.r.w
	limits := w.Running()[0].proc.core.Policies().Limits()
	sizes := make([]struct{ keys, expiring, bytes int64 }, len(limits))
	why = w.eachKey(func(database uint8, key []byte, r *record.Record, bytes int64) {
		if hoardCache.Holds(database, key) || hoardDatabase.Holds(database, key) {
			found = append(found, hoardKey{database, string(key)})
		}
		if i := slices.IndexFunc(limits, func(p policy.Policy) bool { return p.Keyspace.Holds(database, key) }); i >= 0 {
			sizes[i].keys, sizes[i].bytes = sizes[i].keys+1, sizes[i].bytes+bytes
			sizes[i].expiring += min(r.ExpireAt, 1)
		}
	})
	if why != "" {
		return nil, why
	}
	for i, l := range limits {
		s, by := sizes[i], l.Evicts()
		over := l.MaxMemory > 0 && s.bytes > l.MaxMemory
		if over && by.Order != eviction.Never && (!by.Volatile || s.expiring > 0) {
			return nil, fmt.Sprintf("%s has %d bytes, and the limit %+v", l.Keyspace, s.bytes, l.Limit)
		}
		for _, m := range w.Running() {
			uses := m.proc.core.Metrics().Keyspaces
			if len(uses) != len(limits) {
				return nil, fmt.Sprintf("%s knows %d keyspaces with limits, want %d", m.Name(), len(uses), len(limits))
			}
			if u := uses[i]; u.Keys != s.keys || u.Bytes != s.bytes || u.Counted != 100 || u.Full != over {
				return nil, fmt.Sprintf("%s has %d keys with %d bytes, and %s reports %+v", l.Keyspace, s.keys, s.bytes, m.Name(), u.Limit)
			}
		}
	}
	return found, ""
}

// eachKey calls fn for each key that the leaders store, with its size. It returns the reason why it cannot, or "".
func (w *World) eachKey(fn func(database uint8, key []byte, r *record.Record, bytes int64)) string {
	for t := range w.slots.Tablets() {
		l := w.Leader(t)
		if l == nil {
			return fmt.Sprintf("tablet %d has no leader", t)
		}
		g := l.proc.core.Replica(t)
		for database := range uint8(record.Databases) {
			lower, upper := record.Range(record.Head, g.Databases().Stored(database), g.Slots().First, g.Slots().Last())
			var bad error
			err := l.Memory().Scan(lower, upper, func(stored, value []byte) bool {
				var r record.Record
				if r, bad = record.Decode(stored, value); bad == nil {
					_, _, key, _ := record.ParseKey(stored)
					fn(database, key, &r, int64(len(stored)+r.Size())+collection.ElementBytes(&r))
				}
				return bad == nil
			})
			if err = errors.Join(err, bad); err != nil {
				return fmt.Sprintf("tablet %d: %v", t, err)
			}
		}
	}
	return ""
}
