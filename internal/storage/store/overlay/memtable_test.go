package overlay

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// While a DeleteRange is being applied, a read at the version before it never shows a key as deleted: the next read at
// that version could still show another key of the range.
func TestRangeIsNotSeenEarly(t *testing.T) {
	for end := time.Now().Add(200 * time.Millisecond); time.Now().Before(end); {
		l := new(memtable)
		done := make(chan struct{})
		go func() {
			defer close(done)
			l.apply([]kv.Op{{Kind: kv.DeleteRange, Key: []byte("a"), Value: []byte("b")}}, 2, 0)
		}()
		for {
			_, ok, err := l.getAt(1, []byte("ab"))
			if ok {
				t.Fatal("a read as of write 1 shows the deletion of write 2")
			}
			if err != nil {
				break
			}
		}
		<-done
	}
}

// A Write may set very many keys and delete ranges after them, as when a node puts a snapshot into its place. The time must not
// grow with the square of their number: all tablets of the node wait meanwhile.
func TestManyKeysBeforeARange(t *testing.T) {
	const keys = 300_000
	var ops []kv.Op
	for i := range keys {
		ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "%c%d", 'a'+i%3, i), Value: []byte("v")})
	}
	ops = append(ops, kv.Op{Kind: kv.DeleteRange, Key: []byte("b"), Value: []byte("c")})
	l := new(memtable)
	l.apply(ops, 1, 0)
	for i := range ops[:keys] {
		value, ok := l.get(ops[i].Key, now)
		if !ok || (value == nil) != (i%3 == 1) {
			t.Fatalf("key %s has the value %q, known: %v", ops[i].Key, value, ok)
		}
	}
}

// A new key waits outside its bucket. Scans and deleted ranges must find it all the same, and must not have to sort many at once.
func TestKeysThatWaitForTheirBucketAreFound(t *testing.T) {
	const keys = 2*maxUnsorted + 100
	o, write := newOverlay(nil)
	fill := func(prefix string) {
		var ops []kv.Op
		for i := range keys {
			ops = append(ops, setOp(fmt.Sprint(prefix, keys-i), "v"))
		}
		write(ops...)
		if n := (*o.memtables.Load())[0].shard(memkey.Bucket(prefix)).waiting(memkey.Bucket(prefix)); n != 100 {
			t.Fatalf("%d keys wait for their bucket, want 100", n)
		}
	}
	fill("aaa")
	v := o.View(nil, nil, 1)
	if found := strings.Count(pairs(v.Between(memkey.Ascending, nil, nil)), "="); found != keys {
		t.Errorf("a scan finds %d of %d keys", found, keys)
	}
	v.Close()
	fill("bbb")
	write(kv.Op{Kind: kv.DeleteRange, Key: []byte("b"), Value: []byte("c")})
	for i := range keys {
		if value, _, ok := o.Get(fmt.Append(nil, "bbb", keys-i), nil); !ok || value != nil {
			t.Fatalf("a key has survived the deletion of its range: %q", value)
		}
	}
}

// Reads, snapshots and checkpoints get the value of a recipe, never the recipe. Its room counts as memory,
// and only the first read pays for it.
func TestARecipeStaysInTheMemtable(t *testing.T) {
	key, made := []byte("key"), 0
	recipe := func(text string) []kv.Op {
		makeValue := func(_, recipe []byte) []byte { made++; return bytes.ToUpper(recipe) }
		return []kv.Op{{Kind: kv.Set, Key: key, Value: append(make([]byte, 0, 1000), text...), Make: makeValue}}
	}
	l := new(memtable)
	l.apply(recipe("old"), 1, 0)
	l.apply(recipe("new"), 2, 1)
	if made > 0 || l.bytes.Load() < 2000 {
		t.Errorf("two recipes count %d bytes, and were made %d times", l.bytes.Load(), made)
	}
	for number, want := range map[uint64]string{1: "OLD", now: "NEW"} {
		if _, value, _ := (&View{tables: memtables{l}, number: number}).Between(memkey.Ascending, nil, nil).Next(); string(value) != want {
			t.Errorf("a scan shows %q, want %q", value, want)
		}
		made = 0
		for range 2 {
			if value, _ := l.get(key, number); string(value) != want || made != 1 {
				t.Errorf("a read shows %q after %d calls, want %q", value, made, want)
			}
		}
	}
	if want := int64(len("keyOLDNEW") + 2*ItemCost); l.bytes.Load() != want {
		t.Errorf("the values count %d bytes, want %d", l.bytes.Load(), want)
	}
}
