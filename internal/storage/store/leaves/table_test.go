package leaves

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/storage/residence"
)

func keyAt(position uint32, k int) []byte {
	return fmt.Append(binary.BigEndian.AppendUint32([]byte{0x80, 0, 1}, position), k)
}

func newTable() *Table { return New(func(byte) residence.Kind { return residence.Kept }) }

// The keys of one slot are all resident, however many there are, and no leaf is so large that its copy would delay a request.
func TestABranchTakesAnyNumberOfKeys(t *testing.T) {
	const keys = 30_000
	table, value := newTable(), make([]byte, 100)
	for k := range keys {
		if !table.Put(keyAt(uint32(k)*2654435761, k), value, uint64(k+1), true) {
			t.Fatalf("key %d is refused", k)
		}
	}
	p, rank := table.pageOf(keyAt(0, 0))
	for _, l := range p.branch(rank).split.leaves {
		if len(l.chunks) > splitChunks {
			t.Errorf("a leaf has %d chunks", len(l.chunks))
		}
	}
	for k := range keys {
		if f, ok := table.Peek(keyAt(uint32(k)*2654435761, k)); !ok || f.Write != uint64(k+1) {
			t.Fatalf("key %d is found as %v, %v", k, f, ok)
		}
	}
	if each := table.Bytes() / keys; each > 150 {
		t.Errorf("a pair of 112 bytes takes %d", each)
	}
	table.Clear([]byte{0x80}, []byte{0x81}, keys)
	if table.Len() != 0 || table.Bytes() > 40<<10 {
		t.Errorf("%d keys and %d bytes are left after Clear", table.Len(), table.Bytes())
	}
}

// A client that chooses keys with one hash must not make each lookup slow.
func TestCollidingKeysAreRefused(t *testing.T) {
	table := newTable()
	for k := range 10 * maxRun {
		table.Put(keyAt(7, k), nil, uint64(k+1), true)
	}
	if table.Len() > maxRun {
		t.Errorf("a run has %d keys", table.Len())
	}
}

// Time passes, so the leaves of a busy slot's timed keys would become more and more. A scan copies the one leaf in steps.
func TestTimedKeysLieInOneLeaf(t *testing.T) {
	table := New(func(byte) residence.Kind { return residence.Timed })
	key := func(k int) []byte {
		return binary.BigEndian.AppendUint64([]byte{0xa0, 0, 1}, 1_800_000_000_000+100*uint64(k))
	}
	for k := range 4 * maxRun {
		table.Put(key(k), nil, 1, true)
	}
	if p, rank := table.pageOf(key(0)); p.branch(rank).split != nil || table.Len() < maxRun/2 {
		t.Errorf("the branch is split, or has only %d keys", table.Len())
	}
	w := table.Open(1)
	defer w.Close()
	c := w.Cursor(nil, nil, false)
	for k := range int(table.Len()) {
		if got, _, _ := c.Next(); string(got) != string(key(k)) || k == 0 && len(c.pairs) > 2*minCells {
			t.Fatalf("key %d of a scan is %x, among %d copies", k, got, len(c.pairs))
		}
	}
}

// Short-lived keys take the room of their predecessors. Otherwise every few of them would cost a copy of the leaf.
func TestShortLivedKeysAllocateNothing(t *testing.T) {
	const live, all = 15, 1000
	table, value, write := newTable(), make([]byte, 100), uint64(0)
	var keys [all][]byte
	for k := range keys {
		keys[k] = keyAt(uint32(k)*2654435761, all+k)
	}
	allocations := testing.AllocsPerRun(1, func() {
		for k, key := range keys {
			write++
			table.Put(key, value, write, true)
			old := keys[(k+all-live)%all]
			table.Delete(old, write)
			table.Settle(old)
		}
	})
	if allocations > all/100 {
		t.Errorf("%d keys cost %v allocations", all, allocations)
	}
}

// A deletion counts as a short change, so it must not hold the memory of a value until its checkpoint.
func TestADeletionFreesTheValue(t *testing.T) {
	const keys = 1000
	table, value := newTable(), make([]byte, 700)
	for k := range keys {
		key := keyAt(uint32(k)*2654435761, k)
		table.Put(key, value, uint64(2*k+1), false)
		table.Delete(key, uint64(2*k+2))
		table.Settle(key)
	}
	if each := table.Bytes() / keys; table.Len() != keys || each > 100 {
		t.Errorf("each of %d deletions takes %d bytes", table.Len(), each)
	}
}

// The room of keys that have gone counts against the memory for values. If it stayed, it would push out the keys that are in use.
func TestTheRoomOfGoneKeysIsFreed(t *testing.T) {
	const slots = 256
	value := make([]byte, 100)
	key := func(slot, k int) []byte { return []byte{0x80, 0, byte(slot), byte(k)} }
	checkpoint := func(table *Table, write uint64) {
		floor := table.Floor()
		table.Release(table.Capture(write))
		table.Shed(floor)
	}
	for _, kind := range []residence.Kind{residence.Kept, residence.Passing, residence.Timed} {
		for _, c := range []struct {
			name    string
			staying int
			vanish  bool
		}{
			{name: "all keys vanish", vanish: true},
			{name: "one key stays", staying: 1, vanish: true},
			{name: "the keys get long values after their checkpoint"},
		} {
			table, want := New(func(byte) residence.Kind { return kind }), New(func(byte) residence.Kind { return kind })
			want.makePage(key(0, 0))
			for slot := range slots {
				for k := range 6 {
					if table.Put(key(slot, k), value, 1, true); k < c.staying {
						want.Put(key(slot, k), value, 1, true)
					}
				}
			}
			if !c.vanish {
				checkpoint(table, 1)
			}
			for slot := range slots {
				for k := c.staying; k < 6; k++ {
					if c.vanish {
						table.Delete(key(slot, k), 2)
						table.Settle(key(slot, k))
					} else {
						table.Remove(key(slot, k))
					}
				}
			}
			checkpoint(table, 2)
			checkpoint(want, 2)
			if table.Len() != want.Len() || table.Bytes() > want.Bytes() {
				t.Errorf("kind %d, %s: %d keys take %d bytes; want %d and %d", kind, c.name, table.Len(), table.Bytes(), want.Len(), want.Bytes())
			}
		}
	}
}

// A window keeps its versions through an overwrite, an eviction and a flush, and their memory counts until it is closed.
func TestAWindowKeepsItsVersions(t *testing.T) {
	table := newTable()
	for k := range 3 {
		table.Put(keyAt(uint32(k), k), []byte("old"), 1, true)
	}
	w := table.Open(1)
	table.Put(keyAt(0, 0), []byte("new"), 2, false)
	table.Get(keyAt(2, 2), nil)
	table.Release(table.Capture(2))
	table.Put(keyAt(0, 0), []byte("end"), 3, false)
	if table.Sweep(0, 400); table.Len() != 2 {
		t.Fatalf("the sweep leaves %d keys, want the changed one and the used one", table.Len())
	}
	before := table.Bytes()
	table.Clear([]byte{0x80}, []byte{0x81}, 4)
	var got []string
	for c := w.Cursor(nil, nil, false); ; {
		key, value, ok := c.Next()
		if !ok {
			break
		}
		got = append(got, string(key[rankLen:])+string(value))
	}
	if fmt.Sprint(got) != "[0old 1old 2old]" || table.Bytes() != before {
		t.Errorf("the window shows %q, and the table counts %d of %d bytes", got, table.Bytes(), before)
	}
	if w.Close(); table.Bytes() >= before {
		t.Errorf("%d bytes stay after the window", table.Bytes())
	}
}

// A reply is sent while later Writes overwrite its key.
func TestAValueOutlivesItsVersion(t *testing.T) {
	table, key := newTable(), keyAt(0, 0)
	table.Put(key, []byte("old"), 1, true)
	read, _ := table.Get(key, nil)
	if table.Put(key, []byte("new"), 2, false); string(read.Value) != "old" {
		t.Errorf("a value that was read becomes %q", read.Value)
	}
}
