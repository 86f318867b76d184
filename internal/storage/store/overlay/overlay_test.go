package overlay

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/residence"
	"github.com/quorddb/quord/internal/storage/store/leaves"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// newOverlay returns an empty Overlay, and a function that applies the Writes 1, 2 and so on.
func newOverlay(kindOf func(first byte) residence.Kind) (o *Overlay, write func(ops ...kv.Op)) {
	o, number := new(Overlay), uint64(0)
	o.Init(leaves.New(kindOf))
	return o, func(ops ...kv.Op) {
		number++
		o.Apply(ops, number)
	}
}

func setOp(key, value string) kv.Op {
	return kv.Op{Kind: kv.Set, Key: []byte(key), Value: []byte(value)}
}

// pairs returns the keys and values of the changes, without the deletions.
func pairs(c *Changes) string {
	var text strings.Builder
	for key, value, ok := c.Next(); ok; key, value, ok = c.Next() {
		if value != nil {
			fmt.Fprintf(&text, "%s=%s ", key, value)
		}
	}
	return text.String()
}

// The scrub of a busy store must not sort the new keys: that may take tens of milliseconds.
func TestRangesBetweenSortsNothing(t *testing.T) {
	o, write := newOverlay(nil)
	write(kv.Op{Kind: kv.DeleteRange, Key: []byte("d"), Value: []byte("e")}, setOp("eee", "new"))
	v := o.View(nil, nil, 1)
	defer v.Close()
	if c := v.RangesBetween(nil, nil); pairs(c) != "" || !c.Hides([]byte("ddd")) {
		t.Error("want only the deleted range")
	}
	if id := memkey.Bucket("eee"); v.tables[0].shard(id).waiting(id) == 0 {
		t.Error("the scan has sorted the new keys")
	}
}

// model is a state: the values by their keys.
type model map[string]string

// with returns the state with changes on top of it.
func (m model) with(c *Changes) model {
	next := maps.Clone(m)
	maps.DeleteFunc(next, func(key, _ string) bool { return c.Hides([]byte(key)) })
	for key, value, ok := c.Next(); ok; key, value, ok = c.Next() {
		if next[key] = string(value); value == nil {
			delete(next, key)
		}
	}
	return next
}

// Whatever lies in residents, runs and memtables, the overlay and the disk beneath it show the written state: to Get, to a View that stays
// open, and after a checkpoint. Otherwise a write is lost, or a deleted key returns.
func TestOverlayAgreesWithAModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	o, write := newOverlay(func(first byte) residence.Kind {
		return map[byte]residence.Kind{'h': residence.Kept, 'p': residence.Passing, 't': residence.Timed}[first]
	})
	o.SetMinRun(2)
	var keys []string
	for i := range 36 {
		keys = append(keys, fmt.Sprintf("%c0%d%05d", "eehhpt"[i/6], i%12/6, i))
	}
	disk, want := model{}, model{}
	var diskThen, wantThen model
	var view *View
	var capture *Capture
	for number := uint64(1); number <= 5000; number++ {
		var ops []kv.Op
		for i, n := random.IntN(len(keys)), 1+random.IntN(4); n > 0; i, n = (i+random.IntN(2))%len(keys), n-1 {
			key, upper := keys[i], keys[min(i+random.IntN(8), len(keys)-1)]
			switch draw := random.IntN(30); {
			case draw == 0:
				ops = append(ops, kv.Op{Kind: kv.DeleteRange, Key: []byte(key), Value: []byte(upper)})
				maps.DeleteFunc(want, func(k, _ string) bool { return key <= k && k < upper })
			case draw < 10:
				ops = append(ops, kv.Op{Kind: kv.Delete, Key: []byte(key)})
				delete(want, key)
			default:
				value := fmt.Sprint(number, "-", n, strings.Repeat("v", 2000*(draw/28)))
				ops = append(ops, kv.Op{Kind: kv.Set, Key: []byte(key), Value: []byte(value), New: want[key] == ""})
				want[key] = value
			}
		}
		write(ops...)
		for _, key := range keys {
			value, _, ok := o.Get([]byte(key), nil)
			if !ok {
				value = []byte(disk[key])
			}
			if string(value) != want[key] {
				t.Fatalf("Write %d: %s is %.20q, want %.20q", number, key, value, want[key])
			}
		}
		switch draw := random.IntN(20); {
		case draw == 0 && view == nil:
			view, diskThen, wantThen = new(o.View(nil, nil, number)), disk, maps.Clone(want)
		case draw == 0:
			if !maps.Equal(diskThen.with(view.Between(memkey.Direction(number%2 == 0), nil, nil)), wantThen) {
				t.Fatalf("Write %d: the view of Write %d has changed", number, view.Number())
			}
			view.Close()
			view = nil
		case draw == 1 && capture == nil:
			capture = new(o.Capture(number))
		case draw == 1:
			disk = disk.with(capture.Changes())
			floor := o.residents.Floor()
			o.Release(capture)
			capture = nil
			o.residents.Shed(floor)
			o.residents.Sweep(0, o.residents.Bytes()*int64(number%2))
		}
	}
}
