package statemachine

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
	"pgregory.net/rapid"
)

// flatState is a small in-memory state that counts its reads.
type flatState struct {
	values  map[string][]byte
	gets    int
	scanned int // keys passed to functions
}

func (s *flatState) Get(key []byte) ([]byte, error) {
	s.gets++
	if v, ok := s.values[string(key)]; ok {
		return v, nil
	}
	return nil, kv.ErrNotFound
}

func (s *flatState) Scan(lower, upper []byte, fn func(_, _ []byte) bool) error {
	return s.scan(lower, upper, func([]string) {}, fn)
}

func (s *flatState) Descend(lower, upper []byte, fn func(_, _ []byte) bool) error {
	return s.scan(lower, upper, slices.Reverse, fn)
}

func (s *flatState) scan(lower, upper []byte, order func([]string), fn func(_, _ []byte) bool) error {
	var keys []string
	for k := range s.values {
		if k >= string(lower) && k < string(upper) {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	order(keys)
	for _, k := range keys {
		s.scanned++
		if !fn([]byte(k), s.values[k]) {
			break
		}
	}
	return nil
}

// apply applies the changes of a turn.
func (s *flatState) apply(ops []kv.Op) {
	for i := range ops {
		op := &ops[i]
		switch op.Kind {
		case kv.Set:
			s.values[string(op.Key)] = op.Value
		case kv.Delete:
			delete(s.values, string(op.Key))
		case kv.DeleteRange:
			for k := range s.values {
				if k >= string(op.Key) && k < string(op.Value) {
					delete(s.values, k)
				}
			}
		}
	}
}

// A Tx must show the same state as the one that its changes produce. Otherwise a command would compute with a wrong
// value, and replicas that divide the log into different turns would diverge.
func TestATransactionShowsWhatItsChangesLeadTo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		store := &flatState{values: map[string][]byte{}}
		model := &flatState{values: map[string][]byte{}}
		tx := Tx{store: store}
		key := rapid.Custom(func(t *rapid.T) []byte { return fmt.Appendf(nil, "k%02d", rapid.IntRange(0, 40).Draw(t, "key")) })
		mark, marked := 0, map[string][]byte{}
		note := func() {
			mark, marked = tx.mark(), map[string][]byte{}
			for k, v := range model.values {
				marked[k] = v
			}
		}
		note()
		change := func(op kv.Op) {
			switch op.Kind {
			case kv.Set:
				tx.Set(op.Key, op.Value)
			case kv.Delete:
				tx.Delete(op.Key)
			case kv.DeleteRange:
				tx.DeleteRange(op.Key, op.Value)
			}
			model.apply([]kv.Op{op})
		}
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				change(kv.Op{Kind: kv.Set, Key: key.Draw(t, "set"), Value: rapid.SliceOfN(rapid.Byte(), 1, 4).Draw(t, "value")})
			},
			"set again": func(t *rapid.T) {
				change(kv.Op{Kind: kv.Set, Key: key.Draw(t, "set again"), Value: rapid.SliceOfN(rapid.Byte(), 1, 4).Draw(t, "value")})
			},
			"delete": func(t *rapid.T) { change(kv.Op{Kind: kv.Delete, Key: key.Draw(t, "delete")}) },
			"delete a range": func(t *rapid.T) {
				a, b := key.Draw(t, "lower"), key.Draw(t, "upper")
				if bytes.Compare(a, b) < 0 {
					change(kv.Op{Kind: kv.DeleteRange, Key: a, Value: b})
				}
			},
			"mark": func(*rapid.T) { note() },
			"go back": func(*rapid.T) {
				tx.rollback(mark)
				model.values = marked
				note()
			},
			"take": func(t *rapid.T) {
				ops, err := tx.take(nil)
				if err != nil {
					t.Fatal(err)
				}
				store.apply(ops)
				note()
			},
			"": func(t *rapid.T) {
				size := 0
				for i := range tx.ops {
					size += len(tx.ops[i].Key) + len(tx.ops[i].Value)
				}
				if size != tx.bytes {
					t.Fatalf("the changes take %d bytes, counted are %d", size, tx.bytes)
				}
				for i := range 41 {
					k := fmt.Appendf(nil, "k%02d", i)
					if got, want := tx.Get(k), model.values[string(k)]; !bytes.Equal(got, want) {
						t.Fatalf("%s is %q, the model has %q", k, got, want)
					}
				}
				lower, upper, limit := key.Draw(t, "from"), key.Draw(t, "to"), rapid.IntRange(1, 41).Draw(t, "limit")
				if got, want := pairs(t, &tx, lower, upper, limit), pairs(t, model, lower, upper, limit); got != want {
					t.Fatalf("[%s, %s) shows %s, the model has %s", lower, upper, got, want)
				}
			},
		})
	})
}

// pairs returns the first keys and values of a range as text.
// pairs returns the first pairs of a range in ascending order, then the last ones in descending order.
func pairs(t *rapid.T, s scanner, lower, upper []byte, limit int) (text string) {
	for _, scan := range []func(_, _ []byte, _ func(_, _ []byte) bool) error{s.Scan, s.Descend} {
		left := limit
		err := scan(lower, upper, func(key, value []byte) bool {
			text += fmt.Sprintf("%s=%q ", key, value)
			left--
			return left > 0
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return text
}

// A write that reads a few keys must not pay for all pending changes, nor for the keys that a pending change has
// deleted. Otherwise a pipeline of such writes would take quadratic time.
func TestARangeCostsWhatItShows(t *testing.T) {
	const keys = 5_000
	store := &flatState{values: map[string][]byte{}}
	for i := range keys {
		store.values[fmt.Sprintf("a%05d", i)] = []byte("old")
	}
	tx := Tx{store: store}
	tx.DeleteRange([]byte("a"), []byte("b"))
	for i := range keys {
		tx.Set(fmt.Appendf(nil, "b%05d", i), []byte("new"))
	}
	const scans = 500
	tx.compared = 0
	for i := range scans {
		tx.Set(fmt.Appendf(nil, "a%05d", 7*i), []byte("new"))
		shown := 0
		if err := tx.Scan([]byte("a"), fmt.Appendf(nil, "b%05d", 3), func(_, _ []byte) bool { shown++; return shown < 5 }); err != nil {
			t.Fatal(err)
		}
		if shown != min(5, i+4) {
			t.Fatalf("scan %d shows %d keys", i, shown)
		}
	}
	if store.scanned > 0 || tx.compared > 20*scans {
		t.Errorf("%d scans of 5 keys read %d deleted keys and compare %d changes", scans, store.scanned, tx.compared)
	}
}

// The cost of a command is linear in its number of keys. It used to be quadratic, so that one MSET of many keys
// blocked all other clients.
func TestTheCostOfAnEntryIsLinearInItsSize(t *testing.T) {
	const keys = 50_000
	set, del := [][]byte{[]byte("MSET")}, [][]byte{[]byte("DEL")}
	for i := range keys {
		k := fmt.Appendf(nil, "{t}%d", i)
		set, del = append(set, k, []byte("v")), append(del, k)
	}
	mset, mdel := request.NewCommand(set...), request.NewCommand(del...)
	for _, commands := range [][]request.Command{
		{mset}, {mset, mset}, {mset, mdel}, {words("_clear"), mset, words("_clear"), mset, mdel},
	} {
		store := &flatState{values: map[string][]byte{}}
		tx := Tx{store: store}
		total := 0
		for _, c := range commands {
			total += len(c.Args)
			if c.Spec == nil {
				t.Fatalf("no command %s", c.Args[0])
			}
		}
		m := ApplyContext{Tx: &tx, Index: 1, Time: 1, MaxValue: 1 << 20}
		if replies := NewData(slot.All).Apply(&m, commands); len(replies) != len(commands) {
			t.Fatalf("%d of %d commands were evaluated", len(replies), len(commands))
		}
		if tx.compared > 8*total || store.gets > 2*total {
			t.Errorf("%d commands of %d words: %d changes compared, %d reads", len(commands), total, tx.compared, store.gets)
		}
		ops, _ := tx.take(nil)
		if len(ops) > total+4 {
			t.Errorf("%d words change the state in %d places", total, len(ops))
		}
	}
}

// The checksum of changes tells any two different sequences of changes apart, and does not depend on which entries were
// applied together.
func TestChecksumCoversEveryChange(t *testing.T) {
	k, other := []byte("key"), []byte("other")
	sequences := [][]kv.Op{
		{},
		{{Kind: kv.Set, Key: k}},
		{{Kind: kv.Delete, Key: k}},
		{{Kind: kv.Set, Key: other}},
		{{Kind: kv.Set, Key: k, Value: kv.Seal(k, []byte("a"))}},
		{{Kind: kv.Set, Key: k, Value: kv.Seal(k, []byte("b"))}},
		{{Kind: kv.DeleteRange, Key: k, Value: other}},
		{{Kind: kv.DeleteRange, Key: k, Value: []byte("outer")}},
		{{Kind: kv.Set, Key: k}, {Kind: kv.Delete, Key: k}},
		{{Kind: kv.Delete, Key: k}, {Kind: kv.Set, Key: k}},
	}
	sums := map[uint32]int{}
	for i, ops := range sequences {
		sum := (&Tx{ops: ops}).checksum(7, 0)
		if first, ok := sums[sum]; ok {
			t.Errorf("sequences %d and %d have the same checksum", first, i)
		}
		sums[sum] = i
		apart := uint32(7)
		for at := range ops {
			apart = (&Tx{ops: ops[:at+1]}).checksum(apart, at)
		}
		if apart != sum {
			t.Errorf("sequence %d has another checksum one by one", i)
		}
	}
}
