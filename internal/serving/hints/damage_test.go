package hints

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// realDisk writes the hints of a node to a real store.
type realDisk struct {
	*node
	dir, vital string
}

func (d realDisk) open(dir string) *store.Store {
	s, err := store.Open(store.Config{Dir: dir, CheckpointBytes: 64 << 10, Vital: d.vital})
	if err != nil {
		d.t.Fatal(err)
	}
	return s
}

// fill stores hints from position first on in a table, and then later ones after some unused positions. Keys of a replica follow.
func (d realDisk) fill(first, inTable, unused, later uint64) {
	s := d.open(d.dir)
	w := kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("\x80key"), Value: []byte("value")}}}
	for _, part := range [][2]uint64{{first - 1, inTable}, {unused, later}} { // the second Write waits until the first one is in a table
		d.position += part[0]
		for i := range part[1] {
			d.take(0, parse(fmt.Sprint("incr k", i)))
		}
		d.Write(&w)
		p, err := s.Apply(&w, true)
		if err != nil || p.Wait() != nil {
			d.t.Fatal(err)
		}
		w = kv.Write{}
	}
	if err := s.Close(); err != nil {
		d.t.Fatal(err)
	}
}

// largestTable returns the name and the content of the largest table.
func (d realDisk) largestTable() (name string, table []byte) {
	names, _ := filepath.Glob(filepath.Join(d.dir, "*.sst")) // the pattern is valid
	for _, other := range names {
		if b, err := os.ReadFile(other); err == nil && len(b) > len(table) {
			name, table = filepath.Base(other), b
		}
	}
	return name, table
}

// load loads the hints from a copy of the store, in which a bit of the largest table is flipped. readable counts the positions up to the
// last one that Get finds.
func (d realDisk) load(at int) (h *Hints, readable, corruptions uint64) {
	name, table := d.largestTable()
	table[at] ^= 1
	dir := d.t.TempDir()
	if err := errors.Join(os.CopyFS(dir, os.DirFS(d.dir)), os.WriteFile(filepath.Join(dir, name), table, 0o600)); err != nil {
		d.t.Fatal(err)
	}
	s := d.open(dir)
	h, err := New(d.cfg, d.Hints.node, d.node, s)
	for position := range d.position {
		if _, err := s.Get(storedKey(position + 1)); err == nil {
			readable++
		}
	}
	m, unknown := s.Metrics()
	if err := errors.Join(err, unknown, s.Close(), os.RemoveAll(dir)); err != nil {
		d.t.Fatalf("a bit at %d of %d: %v", at, len(table), err)
	}
	return h, readable, m.Corruptions
}

// Wherever a bit flips in a table with a parity, the store opens, reports it, and has all hints.
func TestAFlippedBitCostsNoHint(t *testing.T) {
	const inTable, later = 8000, 10
	d := realDisk{newNode(t), t.TempDir(), "n"}
	d.fill(1, inTable, 0, later)
	_, table := d.largestTable()
	stride := len(table) / short.Choose(40, 4)
	for back := 1; back <= len(table)+stride; back += min(short.Choose(back/2, 4*back)+1, stride) { // footer, properties and index are short
		at := max(len(table)-back, 0)
		if h, _, corruptions := d.load(at); h.Stats().Own != inTable+later || h.Stats().Damaged != 0 || corruptions != 1 {
			t.Errorf("a bit at %d of %d: %d reports, %+v", at, len(table), corruptions, h.Stats())
		}
	}
}

// One flipped bit in a table without a parity costs the hints of one block.
func TestADamagedBlockCostsOnlyItsHints(t *testing.T) {
	const inTable, later = 8000, 10
	d := realDisk{newNode(t), t.TempDir(), ""}
	d.fill(1, inTable, 0, later)
	_, table := d.largestTable()
	for _, percent := range []int{10, 50} {
		h, _, _ := d.load(len(table) * percent / 100)
		if got := h.Stats(); got.Damaged == 0 || got.Damaged > 100 || got.Own+got.Damaged != inTable+later {
			t.Errorf("a bit at %d %%: %+v", percent, got)
		}
	}
}

// A block that reaches past the last key of a hint covers all later positions. The intact hints there are found, however far they are.
func TestHintsFarBehindADamagedBlockAreFound(t *testing.T) {
	short.Skip(t, short.Size)
	const inTable, later = 8000, 10
	d := realDisk{newNode(t), t.TempDir(), ""}
	d.fill(2*maxMisses, inTable, 3*maxMisses, later)
	_, table := d.largestTable()
	at := bytes.Index(table, []byte("value"))
	if at < 0 {
		t.Fatal("the last block is not found")
	}
	h, readable, _ := d.load(at)
	if got := h.Stats(); got.Own != readable || got.Own < inTable-100 || got.Own >= inTable+later || got.Damaged < inTable+later-got.Own {
		t.Errorf("%d hints can be read: %+v", readable, got)
	}
	if len(h.damage.gaps) != 1 || h.position < d.position {
		t.Errorf("%d gaps, and the last position is %d, want %d", len(h.damage.gaps), h.position, d.position)
	}
}

// damagedTable is a store with a table whose index is damaged: each scan that overlaps the table fails before its first key, and its keys
// leave no trace.
type damagedTable struct {
	kv.Salvager
	lower, upper string
	keys         []string
}

func (d damagedTable) Get(key []byte) ([]byte, error) {
	if slices.Contains(d.keys, string(key)) {
		return nil, kv.ErrCorrupt
	}
	return d.Salvager.Get(key)
}

func (d damagedTable) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	if string(lower) < d.upper && d.lower < string(upper) {
		return kv.ErrCorrupt
	}
	return d.Salvager.Scan(lower, upper, fn)
}

func (d damagedTable) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	if string(lower) < d.upper && d.lower < string(upper) {
		return kv.ErrCorrupt
	}
	return d.Salvager.Descend(lower, upper, fn)
}

func (d damagedTable) Traces(lower, upper []byte, fn func(key []byte)) error {
	return d.Salvager.Traces(lower, upper, func(key []byte) {
		if !slices.Contains(d.keys, string(key)) {
			fn(key)
		}
	})
}

// Damaged hints that no search finds leave a gap too, and the intact ones around them are loaded.
func TestDamageThatStopsBothScansAtOnceIsNotIgnored(t *testing.T) {
	const apart = 3 * maxMisses
	n := newNode(t)
	var keys []string
	for range 3 {
		n.position += apart
		n.disk.written, n.disk.synced = n.position, n.position
		for range 2 {
			n.do("incr k")
			keys = append(keys, string(storedKey(n.position)))
		}
	}
	for _, c := range []struct {
		table damagedTable
		after uint64 // the number of the hint before the gap
	}{
		{damagedTable{n.store, keys[0], keys[1] + "\x00", keys[:2]}, 0},
		{damagedTable{n.store, "", "\xff", keys[:2]}, 0},
		{damagedTable{n.store, "", "\xff", keys[2:4]}, 2},
	} {
		h, err := New(n.cfg, n.node, n, c.table)
		if got := h.Stats(); err != nil || got.Damaged < 2 || got.Own != 4 || len(h.damage.gaps) != 1 || h.damage.gaps[0].after != c.after {
			t.Errorf("without the hints after %d: %+v, %d gaps, %v", c.after, got, len(h.damage.gaps), err)
		}
	}
}

// merge answers merges as a tablet does, for some seconds, and returns the numbers of their hints.
func (n *node) merge() (numbers []uint64) {
	mark := uint64(0)
	for range 50 {
		n.node.Now = n.node.Now + 100*time.Millisecond
		n.turn()
		for _, r := range n.merges {
			m, err := hint.DecodeMerge(r.Commands[0].Args[1])
			if err != nil {
				n.t.Fatal(err)
			}
			for _, e := range m.Hints {
				numbers, mark = append(numbers, e.Number), e.Number
			}
			r.End([][]byte{hint.Merged{Mark: mark, Time: start + n.node.Now.Milliseconds()}.Append(nil)}, nil)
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
