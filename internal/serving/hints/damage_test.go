package hints

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// One flipped bit in a table of a real store costs the hints of one block.
func TestADamagedBlockCostsOnlyItsHints(t *testing.T) {
	const inTable, later = 8000, 10
	n, dir := newNode(t), t.TempDir()
	open := func(dir string) *store.Store {
		s, err := store.Open(store.Config{Dir: dir, CheckpointBytes: 64 << 10})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s := open(dir)
	for _, count := range []int{inTable, later} { // the second Write waits until the first one is in a table
		var w kv.Write
		for i := range count {
			n.take(0, parse(fmt.Sprint("incr k", i)))
		}
		n.Write(&w)
		p, err := s.Apply(&w, true)
		if err != nil || p.Wait() != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for _, percent := range []int{10, 50} {
		damaged := t.TempDir()
		if err := os.CopyFS(damaged, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		flipInLargestTable(t, damaged, percent)
		s := open(damaged)
		h, err := New(n.cfg, n, s)
		if err := errors.Join(err, s.Close()); err != nil {
			t.Fatalf("a bit at %d %%: %v", percent, err)
		}
		if got := h.Stats(); got.Damaged == 0 || got.Damaged > 100 || got.Own+got.Damaged != inTable+later {
			t.Errorf("a bit at %d %%: %+v", percent, got)
		}
	}
}

// damagedTable is a store with a table whose index is damaged: each scan that overlaps the table fails before its first key.
type damagedTable struct {
	kv.Reader
	lower, upper string
	keys         []string
}

func (d damagedTable) Get(key []byte) ([]byte, error) {
	if slices.Contains(d.keys, string(key)) {
		return nil, kv.ErrCorrupt
	}
	return d.Reader.Get(key)
}

func (d damagedTable) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	if string(lower) < d.upper && d.lower < string(upper) {
		return kv.ErrCorrupt
	}
	return d.Reader.Scan(lower, upper, fn)
}

func (d damagedTable) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	if string(lower) < d.upper && d.lower < string(upper) {
		return kv.ErrCorrupt
	}
	return d.Reader.Descend(lower, upper, fn)
}

// A node that started without a word would drop the intact hints, too.
func TestDamageThatStopsBothScansAtOnceIsNotIgnored(t *testing.T) {
	const before = 3 * maxMisses
	n := newNode(t)
	n.position, n.disk.written, n.disk.synced = before, before, before
	for range 6 {
		n.do("incr k")
	}
	key := func(i uint64) string { return string(storedKey(before + i)) }
	table := damagedTable{Reader: n.store, lower: key(1), upper: key(3), keys: []string{key(1), key(2)}}
	h, err := New(n.cfg, n, table)
	if got := h.Stats(); err != nil || got.Damaged != 2 || got.Own != 4 {
		t.Errorf("with a table of two hints: %+v, %v", got, err)
	}
	table.lower, table.upper = "", "\xff"
	if _, err := New(n.cfg, n, table); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("with a table that hides the place of the hints: %v", err)
	}
}

func flipInLargestTable(t *testing.T, dir string, percent int) {
	var name string
	var table []byte
	names, _ := filepath.Glob(filepath.Join(dir, "*.sst")) // the pattern is valid
	for _, other := range names {
		if b, err := os.ReadFile(other); err == nil && len(b) > len(table) {
			name, table = other, b
		}
	}
	table[len(table)*percent/100] ^= 1
	if err := os.WriteFile(name, table, 0o600); err != nil {
		t.Fatal(err)
	}
}

// merge answers merges as a tablet does, for some seconds, and returns the numbers of their hints.
func (n *node) merge() (numbers []uint64) {
	mark := uint64(0)
	for range 50 {
		n.At(n.now + 100*time.Millisecond)
		n.turn()
		for _, r := range n.merges {
			m, err := hint.DecodeMerge(r.Commands[0].Args[1])
			if err != nil {
				n.t.Fatal(err)
			}
			for _, e := range m.Hints {
				numbers, mark = append(numbers, e.Number), e.Number
			}
			r.End([][]byte{hint.Merged{Mark: mark, Time: start + n.now.Milliseconds()}.Append(nil)}, nil)
		}
		n.merges = nil
	}
	return numbers
}

// The other holder would delete the missing hints, which only it has.
func TestNoMergePassesAGapBeforeTheOtherHolder(t *testing.T) {
	for _, c := range []struct {
		damaged       []uint64
		before, after []uint64 // the merged hints
	}{
		{[]uint64{1, 2}, nil, []uint64{3, 4, 5, 6}},
		{[]uint64{3, 4}, []uint64{1, 2}, []uint64{5, 6}},
		{[]uint64{2, 5}, []uint64{1}, []uint64{3, 4, 6}},
		{[]uint64{1, 6}, nil, []uint64{2, 3, 4, 5}},
		{[]uint64{5, 6}, []uint64{1, 2, 3, 4}, nil},
	} {
		n := newNode(t)
		for range 6 {
			n.do("incr k")
		}
		s := n.stream.name
		for _, position := range c.damaged {
			n.store.MarkBad(storedKey(position), storedKey(position+1), 1)
		}
		var got []uint64
		for boot := range uint64(2) { // a restart does not forget the gap
			n.boot(2 + boot)
			n.merges = nil
			got = append(got, n.merge()...)
		}
		if !slices.Equal(got, c.before) {
			t.Errorf("without %v, the node merges %v at once, want %v", c.damaged, got, c.before)
		}
		n.Receive(other, &wire.HintNotice{News: wire.HintsMerged, Stream: s.Append(nil)})
		if got := n.merge(); !slices.Equal(got, c.after) {
			t.Errorf("without %v, the node merges %v in the end, want %v", c.damaged, got, c.after)
		}
		if n.boot(4); n.Stats() != (Stats{}) {
			t.Errorf("without %v, the next start finds %+v", c.damaged, n.Stats())
		}
	}
}
