package statemachine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
	"pgregory.net/rapid"
)

// rangeWrites is a Machine whose commands read ranges and write the result, as commands on collections do.
type rangeWrites struct{ *Data }

// step is a command of rangeWrites.
type step struct {
	op       string // put, delete, clear, list, pop or copy
	key      string
	expireAt int64
	limit    int // for list, pop and copy: the number of records from the position of key on
}

func (s *step) command() request.Command {
	return words(s.op, s.key, fmt.Sprint(s.expireAt), fmt.Sprint(s.limit))
}

func (r rangeWrites) Apply(m *ApplyContext, commands []request.Command) (replies [][]byte) {
	v := r.newWriteView(m)
	defer v.release()
	for _, c := range commands {
		s := step{op: string(c.Args[0]), key: string(c.Args[1])}
		if _, err := fmt.Sscan(string(c.Args[2])+" "+string(c.Args[3]), &s.expireAt, &s.limit); err != nil {
			panic(err)
		}
		replies = append(replies, s.run(v))
	}
	return replies
}

// run executes the step and returns everything that it has read.
func (s *step) run(v eval.View) []byte {
	key := []byte(s.key)
	var out []byte
	var found [][]byte
	if s.limit > 0 {
		v.Scan(slot.Of(key), record.HashOf(key), func(_ uint16, _ uint64, k []byte, r record.Record) bool {
			out = fmt.Appendf(out, "%s=%q until %d, ", k, r.Value, r.ExpireAt)
			found = append(found, bytes.Clone(k))
			return len(found) < s.limit
		})
	}
	switch s.op {
	case "put":
		v.Put(key, record.Record{Kind: record.String, Value: key, ExpireAt: s.expireAt})
	case "delete":
		v.Delete(key)
	case "clear":
		v.Clear()
	case "pop":
		for _, k := range found {
			v.Delete(k)
		}
	case "copy":
		v.Put(key, record.Record{Kind: record.String, Value: out, ExpireAt: s.expireAt})
	}
	return fmt.Appendf(out, "%d keys", v.Len())
}

func drawStep(t *rapid.T, now int64) step {
	s := step{
		op:  rapid.SampledFrom([]string{"put", "put", "put", "delete", "list", "pop", "copy", "clear"}).Draw(t, "op"),
		key: fmt.Sprint("k", rapid.IntRange(0, 20).Draw(t, "key")),
	}
	if s.op == "put" || s.op == "copy" {
		s.expireAt = rapid.SampledFrom([]int64{0, now + 1, now + 3}).Draw(t, "expiry")
	}
	if s.op == "list" || s.op == "pop" || s.op == "copy" {
		s.limit = rapid.IntRange(1, 6).Draw(t, "limit")
	}
	return s
}

// replica applies a log in batches of any size.
type replica struct {
	store   *memstore.Store
	state   State
	applier *Applier
}

func newReplica() *replica {
	r := &replica{store: memstore.New()}
	r.applier = NewApplier(0, rangeWrites{NewData(slot.All)}, r.store, &r.state, nil, nil)
	return r
}

func (r *replica) flush(t *rapid.T) {
	ops, err := r.applier.Flush(nil)
	if err == nil {
		_, err = r.store.Apply(&kv.Write{State: ops}, false)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// contents returns the whole state.
func (r *replica) contents(t *rapid.T) (out []string) {
	for _, bounds := range Ranges(0, rangeWrites{NewData(slot.All)}) {
		if err := r.store.Scan(bounds[0], bounds[1], func(k, v []byte) bool {
			out = append(out, fmt.Sprintf("%x: %x", k, v))
			return true
		}); err != nil {
			t.Fatal(err)
		}
	}
	return append(out, fmt.Sprintf("%x", r.state.Append(nil)))
}

// A range shows a write all earlier changes and no later ones, however many entries a replica applies together. If it
// did not, a write that depends on a range would make the replicas differ.
func rangesDoNotDependOnBatches(t *rapid.T) {
	model := &memview.View{}
	single, batched := newReplica(), newReplica()
	for index := range uint64(rapid.IntRange(1, 40).Draw(t, "entries")) {
		model.Time = int64(index)
		e := Entry{Kind: Write, ID: RequestID{Node: nodeID(1), Boot: 1, Number: index}, Time: model.Time, MaxValue: 1 << 20}
		var want [][]byte
		for range rapid.IntRange(1, 4).Draw(t, "commands") {
			s := drawStep(t, model.Time)
			e.Commands = append(e.Commands, s.command())
			want = append(want, s.run(model))
		}
		for _, r := range []*replica{single, batched} {
			got, err := r.applier.Apply(index+1, &e, false)
			if diff := cmp.Diff(want, got.Replies); err != nil || diff != "" {
				t.Fatalf("entry %d: %v: %s", index, err, diff)
			}
		}
		single.flush(t)
		if rapid.Bool().Draw(t, "flush") {
			batched.flush(t)
		}
	}
	batched.flush(t)
	if diff := cmp.Diff(single.contents(t), batched.contents(t)); diff != "" {
		t.Fatalf("the replicas differ: %s", diff)
	}
}

func TestRangesDoNotDependOnBatches(t *testing.T) { rapid.Check(t, rangesDoNotDependOnBatches) }

func FuzzRangesDoNotDependOnBatches(f *testing.F) {
	// Rapid skips an input that ends before the last draw, so every input goes on with fixed random bytes.
	tail := make([]byte, 256<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(tail) // never fails
	check := rapid.MakeFuzz(rangesDoNotDependOnBatches)
	f.Fuzz(func(t *testing.T, input []byte) { check(t, slices.Concat(input, tail)) })
}
