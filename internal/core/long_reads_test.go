package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A read of a large collection, of long strings or of many keys may take long, and so may a script or LCS. The leader's worker does not
// evaluate it, neither for another node nor for a client of its own that finds no lease. It is evaluated once, although the other node
// asks again every second.
func TestLongReadsRunInTheBackground(t *testing.T) {
	const tab = 3 * tabletSlots
	var reads, ends []func()
	settled := false
	w := newCluster(t, sim.Config{Seed: 313, Adjust: func(m *sim.Machine, cfg *core.Config) {
		background := cfg.Background
		cfg.Background = func(read func(time.Duration), done func()) {
			if !settled { // a snapshot is sent
				background(read, done)
				return
			}
			reads, ends = append(reads, func() { read(m.Now().Mono) }), append(ends, done)
		}
	}}, 3)
	settled = true
	l, f := w.Leader(tab), w.Follower(tab)
	push := []string{"RPUSH", key(tab)}
	for i := range 5000 {
		push = append(push, fmt.Sprint(i))
	}
	w.must(l, push...)
	w.must(l, "RPUSH", key(tab)+"{}", "a")
	tag := "{" + key(tab) + "}"
	text, missing := tag+"text", tag+"missing"
	w.must(l, "SET", text, strings.Repeat("a", 1_100_000))
	w.must(l, "SET", tag+"short", "abc")
	many := func(name, key string, n int) []string {
		return append([]string{name}, slices.Repeat([]string{key}, n)...)
	}
	for _, c := range []struct {
		args  []string
		reply string
	}{
		{[]string{"LPOS", key(tab), "150"}, ":150\r\n"},
		{[]string{"LCS", tag + "short", tag + "short"}, "$3\r\nabc\r\n"},
		{[]string{"EVAL_RO", "return 7", "1", key(tab)}, ":7\r\n"},
		{many("EXISTS", missing, 5000), ":0\r\n"},
		{many("PFCOUNT", missing, 5000), ":0\r\n"},
		{many("GET", text, 1), "$1100000\r\n" + strings.Repeat("a", 1_100_000) + "\r\n"},
		{[]string{"BITCOUNT", text}, ":3300000\r\n"},
	} {
		w.run(time.Second)
		w.until(5*time.Second, "the end of the lease, which each heartbeat renews", func() bool { _, ok := tryRead(l, tab, 0); return !ok })
		for _, m := range []*sim.Machine{l, f} {
			reads, ends = nil, nil
			long := m.Ask(c.args...)
			w.must(f, "LPOS", key(tab)+"{}", "a")
			w.run(3 * time.Second)
			if long.Over() || len(reads) != 1 {
				t.Errorf("%s: %s: %d reads are in the background, and the client has the reply %.50q", m.Name(), c.args[0], len(reads), long.Reply())
				continue
			}
			reads[0]()
			l.Do(func(*core.Core) { ends[0]() })
			w.run(100 * time.Millisecond)
			if !long.OK() || long.Reply() != c.reply {
				t.Errorf("%s: %s replies %.50q", m.Name(), c.args[0], long.Reply())
			}
		}
	}

	// Slow reads occupy all goroutines of the slower classes. A short read of a large collection does not wait for them.
	w.run(time.Second)
	reads, ends = nil, nil
	ended := 0
	endNext := func() {
		reads[ended]()
		end := ends[ended]
		l.Do(func(*core.Core) { end() })
		w.run(10 * time.Millisecond)
		ended++
	}
	var slow []*sim.Call
	for range 4 {
		slow = append(slow, l.Ask(many("PFCOUNT", missing, 1<<14)...))
	}
	w.run(100 * time.Millisecond)
	for range slow {
		endNext()
	}
	short := l.Ask("LRANGE", key(tab), "0", "9")
	w.run(100 * time.Millisecond)
	if len(reads) != ended+3 {
		t.Fatalf("%d reads are in the background, want two slow ones and the short one", len(reads)-ended)
	}
	last := len(reads) - 1
	reads[ended], ends[ended], reads[last], ends[last] = reads[last], ends[last], reads[ended], ends[ended]
	endNext()
	if !short.OK() || slices.ContainsFunc(slow, (*sim.Call).Over) {
		t.Errorf("the short read has the reply %.20q, or a slow one is over", short.Reply())
	}
	for ended < len(reads) {
		endNext()
	}
	for _, c := range slow {
		if c.Reply() != ":0\r\n" {
			t.Errorf("a slow read replies %q", c.Reply())
		}
	}
}

// countingStore counts the entries that the worker reads. Other goroutines read a snapshot or a version.
type countingStore struct {
	kv.Store
	read int
}

func (s *countingStore) Get(key []byte) ([]byte, error) {
	s.read++
	return s.Store.Get(key)
}

func (s *countingStore) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.Store.Scan(lower, upper, func(k, v []byte) bool { s.read++; return fn(k, v) })
}

func (s *countingStore) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.Store.Descend(lower, upper, func(k, v []byte) bool { s.read++; return fn(k, v) })
}

// The leader's worker does not evaluate long reads either if they are in a transaction, if they use keys of several slots, which the log
// has to record, or if they find expired fields, which it has to delete first. Otherwise all clients of the node wait for seconds.
func TestTheWorkerEvaluatesNoLongRead(t *testing.T) {
	const elements = 5000
	stores := map[*sim.Machine]*countingStore{}
	w := newCluster(t, sim.Config{Seed: 314, Adjust: func(m *sim.Machine, cfg *core.Config) {
		stores[m] = &countingStore{Store: cfg.Store}
		cfg.Store = stores[m]
	}}, 3)
	var numbers, fields []string
	for i := range elements {
		numbers, fields = append(numbers, fmt.Sprint(i)), append(fields, fmt.Sprint(i), "v")
	}
	for _, tab := range []uint32{3 * tabletSlots, 4 * tabletSlots} {
		l := w.Leader(tab)
		asked := l
		if tab == 3*tabletSlots {
			asked = w.Follower(tab)
		}
		one, same, other := key(tab), "{"+key(tab)+"}", otherSlot(tab)
		for _, set := range []string{one, same, other} {
			w.must(l, append([]string{"SADD", set}, numbers...)...)
		}
		hash := same + "hash"
		w.must(l, append([]string{"HSET", hash}, fields...)...)
		w.must(l, append([]string{"HPEXPIRE", hash, "1000", "FIELDS", "10"}, numbers[:10]...)...)
		w.run(1001 * time.Millisecond) // the lease has ended, and the fields have expired
		for _, c := range []struct {
			name, reply string
			args        []string
		}{
			{"expired fields", "*4990\r\n", []string{"HKEYS", hash}},
			{"a transaction", "*1\r\n:5000\r\n", transaction("SINTERCARD", "2", one, same)},
			{"keys of several slots", ":5000\r\n", []string{"SINTERCARD", "2", one, other}},
		} {
			before := stores[l].read
			q := asked.Ask(c.args...)
			w.answered(5*time.Second, q)
			if !q.OK() || !strings.HasPrefix(q.Reply(), c.reply) {
				t.Errorf("%s at %s: the reply is %.40q, want %q", c.name, asked.Name(), q.Reply(), c.reply)
			}
			if n := stores[l].read - before; n > elements/10 {
				t.Errorf("%s at %s: the worker read %d entries", c.name, asked.Name(), n)
			}
		}
	}
}

// transaction returns the internal command for a transaction of one read.
func transaction(args ...string) (words []string) {
	c := sim.Command(args...)
	t := eval.Transaction{Commands: []eval.Command{{Args: c.Args, Database: c.Database}}}
	for _, arg := range t.Encode(false) {
		words = append(words, string(arg))
	}
	return words
}

// otherSlot returns a key of the same tablet and database as key, in another slot.
func otherSlot(tab uint32) string {
	first := key(tab)
	for i := 0; ; i++ {
		k := fmt.Sprintf("other%d", i)
		if s := slot.Of([]byte(k)); slots.Tablet(s) == tab && s != slot.Of([]byte(first)) && sim.DatabaseOf(k) == sim.DatabaseOf(first) {
			return k
		}
	}
}
