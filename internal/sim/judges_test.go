package sim

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// harmed runs a world without faults and calls harm ten seconds after the clients' start, to cause a violation that the
// product itself would never cause.
func harmed(t *testing.T, seed uint64, harm func(*run)) []Violation {
	t.Helper()
	opts := Options{Config: Config{Seed: seed, Tablets: 4, Quiet: true}, Nodes: 3, Length: 15 * sec}.withDefaults()
	r := prepare(opts)
	r.w.after(10*sec, func() { harm(r) })
	var settled time.Duration
	if err := r.live(t.Context(), nil, &settled); err != nil {
		t.Fatal(err)
	}
	if r.load == nil || r.load.OK == 0 {
		t.Fatal("no client used this world")
	}
	return r.w.violations
}

// inPhase calls fn once the run reaches a phase.
func inPhase(r *run, phase string, fn func()) {
	if r.phase == phase {
		fn()
		return
	}
	r.w.after(10*ms, func() { inPhase(r, phase, fn) })
}

// put writes to a machine's disk directly, without its node.
func put(r *run, m *Machine, ops ...kv.Op) {
	if _, err := m.dir.disk.Apply(&kv.Write{State: ops}, false); err != nil {
		r.w.violate("the test cannot write: %v", err)
	}
}

// storedAlike reports whether all machines store the same records whose keys end in name.
func storedAlike(r *run, name string) bool {
	var first []byte
	for i, m := range r.w.machines {
		var records []byte
		if err := m.dir.disk.Scan([]byte(recordKeys), []byte{recordKeys[0] + 1}, func(k, v []byte) bool {
			if bytes.HasSuffix(k, []byte(name)) {
				records = append(records, v...)
			}
			return true
		}); err != nil {
			r.w.violate("the test cannot read: %v", err)
		}
		if i == 0 {
			first = records
		} else if !bytes.Equal(records, first) {
			return false
		}
	}
	return true
}

// forget deletes the records of some keys from a machine's disk.
func forget(r *run, m *Machine, which func(key []byte) bool) {
	var ops []kv.Op
	if err := m.dir.disk.Scan([]byte(recordKeys), []byte{recordKeys[0] + 1}, func(k, _ []byte) bool {
		if which(k) {
			ops = append(ops, kv.Op{Kind: kv.Delete, Key: bytes.Clone(k)})
		}
		return true
	}); err != nil {
		r.w.violate("the test cannot read: %v", err)
	}
	put(r, m, ops...)
}

// Each checker reports its violation in an otherwise sound world. Without this test, a checker that never runs or
// accepts everything would go unnoticed. The mutations of test/mutants rely on the same checkers.
func TestJudgesNotice(t *testing.T) {
	stranger := ident.NodeID{1}
	for name, c := range map[string]struct {
		harm func(*run)
		want string
	}{
		"two leaders of one term": {func(r *run) { // as if another node had led in all the next terms
			for i := range r.w.watch.groups {
				g := &r.w.watch.groups[i]
				for term := g.top + 1; term < g.top+50; term++ {
					g.leaders[term] = stranger
				}
			}
			r.w.Leader(0).Kill()
		}, "two leaders of"},
		"a lease beside a later leader": {func(r *run) {
			for i := range r.w.watch.groups {
				r.w.watch.groups[i].top++
			}
		}, "still has a lease"},
		"two descriptors of one epoch": {func(r *run) {
			for i := range r.w.watch.groups {
				g := &r.w.watch.groups[i]
				g.descriptors = append(g.descriptors, 42)
			}
			r.join(Fault{})
		}, "two descriptors of"},
		"a change of replicas that is applied again": {func(r *run) { // as if all replicas had been replaced since
			for _, m := range r.w.machines {
				for i := range r.w.watch.groups {
					r.w.watch.seen[m.proc].groups[i].epoch += 3
				}
			}
		}, "it goes back from epoch"},
		"another entry at the same place": {func(r *run) {
			for i := range r.w.watch.groups {
				g := &r.w.watch.groups[i]
				for index := range uint64(len(g.entries) + 50) {
					g.entries[index] = entryMark{1, 1}
				}
			}
		}, "applies another entry"},
		"a ring that one death breaks": {func(r *run) { // the successor lists name nodes that do not exist
			r.w.machines[0].dir.id, r.w.machines[1].dir.id = ident.NodeID{2}, stranger
			r.w.ring.assumed, r.w.ring.death = true, 0
			r.w.machines[2].Kill()
		}, "the ring: one death breaks it"},
		"a ring out of order": {func(r *run) {
			if r.w.ring.checks == 0 {
				r.w.violate("no check of the ring has run")
			}
			r.w.machines[1].dir.id = stranger
		}, "the ring: "},
		"a log without end": {func(r *run) {
			entries := make([]kv.Entry, maxLog+2)
			for i := range entries {
				entries[i] = kv.Entry{Index: uint64(i + 1), Term: 1}
			}
			w := kv.Write{Log: []kv.LogOp{{Group: 1000, Append: entries}}}
			if _, err := r.w.machines[0].dir.disk.Apply(&w, false); err != nil {
				r.w.violate("the test cannot write: %v", err)
			}
		}, "the bound is"},
		"a node that holds more than it may": {func(r *run) {
			r.w.watch.footprint = func(p *Process) []tablet.Usage {
				held := p.core.Footprint()
				for i := range held {
					if held[i].Name == "bytes of snapshots that wait to be written" {
						held[i].Size += held[i].Limit + 1
					}
				}
				return held
			}
		}, "bytes of snapshots that wait to be written; the bound is"},
		"bytes on a connection without end": {func(r *run) { // one direction is cut, and its sender continues
			n := &r.w.network
			n.cut(r.w.machines[0], r.w.machines[1])
			frame := make([]byte, 1<<20)
			for range maxUnsent>>20 + 1 {
				n.send(r.w.machines[0].proc, r.w.machines[1].dir.id, frame)
			}
			r.w.watch.bounds()
		}, "bytes that are sent and have not arrived for"},
		"replicas that differ": {func(r *run) {
			const key = "untouched"
			r.load.unjudged++
			r.w.machines[0].Ask("SET", key, "value")
			inPhase(r, "judging", func() {
				for _, m := range r.w.machines {
					if m != r.w.Leader(r.w.slots.Tablet(slot.Of([]byte(key)))) {
						forget(r, m, func(k []byte) bool { return bytes.HasSuffix(k, []byte(key)) })
						return
					}
				}
			})
		}, "hold different data"},
		"a replica that evaluates commands differently": {func(r *run) {
			inPhase(r, "judging", func() {
				for _, m := range r.w.machines {
					if m != r.w.Leader(0) {
						forget(r, m, func(k []byte) bool { return r.w.slots.Tablet(record.SlotOf(k)) == 0 }) // it may lead other tablets
						return
					}
				}
			})
		}, "has other data of tablet"},
		"acknowledged writes that are gone": {func(r *run) {
			for _, k := range r.load.histories {
				if k.kind != register || k.busy > 0 || !storedAlike(r, k.name) {
					continue // not every replica has applied the last write
				}
				for _, m := range r.w.machines {
					forget(r, m, func(key []byte) bool { return bytes.HasSuffix(key, []byte(k.name)) })
				}
			}
		}, "is not linearizable"},
		"a leftover of a snapshot": {func(r *run) {
			put(r, r.w.machines[1], kv.Op{Kind: kv.Set, Key: []byte("Sx"), Value: []byte("x")})
		}, "of snapshots that never arrived"},
		"damage that is never repaired": {func(r *run) {
			m, key := r.w.machines[1], []byte("zz")
			put(r, m, kv.Op{Kind: kv.Set, Key: key, Value: []byte("x")})
			r.w.flips = append(r.w.flips, flipped{m, m.dir.id, key, []byte("x")})
		}, "stores a damaged value"},
		"a disk that refuses for no reason": {func(r *run) {
			r.w.machines[1].Memory().Fail(errors.New("no reason"))
		}, "refuses a write"},
		"a node that does not come back": {func(r *run) {
			r.w.machines[1].Kill()
			cutOff := func() { r.w.network.split(func(m *Machine) bool { return m.index == 1 }) }
			r.finally(time.Hour, func() { r.w.after(ms, cutOff) }) // after the end of all faults
		}, "not settled"},
		"requests that fail when all is well": {func(r *run) {
			inPhase(r, "judging", func() { r.w.network.split(func(m *Machine) bool { return m.index == 1 }) })
		}, "failed after the cluster had settled"},
		"a request without an end": {func(r *run) { // drops all messages that reach the node within some seconds
			p := r.w.machines[1].proc
			for _, c := range r.load.clients {
				c.at = p.m
			}
			p.paused = true
			r.w.after(3*sec, func() { p.paused, p.inbox = false, nil })
		}, "a request has no end"},
		"a request that ends twice": {func(r *run) {
			c := r.w.machines[1].Ask("GET", "k")
			r.w.Until(replyTimeout, c.Over)
			c.Ended(c.req)
		}, "a request ended 2 times"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var all []Violation
			for seed := range uint64(4) { // another checker may be the first to notice
				v := harmed(t, 5+seed, c.harm)
				if len(v) > 0 && strings.Contains(v[0].Text, c.want) {
					return
				}
				all = append(all, v...)
			}
			t.Errorf("want %q, the judges say: %v", c.want, all)
		})
	}
	if v := harmed(t, 5, func(*run) {}); len(v) > 0 {
		t.Errorf("nothing was done to this world, and the judges say: %v", v)
	}
}
