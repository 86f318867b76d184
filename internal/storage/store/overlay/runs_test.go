package overlay

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// All pairs of a run are found, by key and in order, wherever the pieces of its memory end.
func TestRunHasAllPairs(t *testing.T) {
	var ops []kv.Op
	for i := range 30_000 {
		ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "key%08d", i), Value: bytes.Repeat([]byte{byte(i)}, i%(maxPair-10))})
	}
	if from, to := longestRun(ops); from != 0 || to != len(ops) {
		t.Fatalf("the run is from %d to %d", from, to)
	}
	rs := runs{}.with(newRun(ops, 7))
	if len(rs[0].chunks) < 10 {
		t.Fatalf("%d pieces are too few for the test", len(rs[0].chunks))
	}
	at := runCursor{runs: rs}
	for i := range ops {
		op := &ops[i]
		if value, write, ok := rs.get(op.Key); !ok || write != 7 || !bytes.Equal(value, op.Value) {
			t.Fatalf("%s has the value %q of Write %d, %t", op.Key, value, write, ok)
		}
		if key, value, ok := at.next(7); !ok || !bytes.Equal(key, op.Key) || !bytes.Equal(value, op.Value) {
			t.Fatalf("%q: %q follows, want %s", key, value, op.Key)
		}
	}
	if key, _, ok := at.next(7); ok {
		t.Fatalf("%q follows the last key", key)
	}
	if _, _, ok := rs.get([]byte("key00000007x")); ok {
		t.Fatal("a key that was never set is there")
	}
	if rs.with(newRun(ops[5:9], 8)) != nil {
		t.Fatal("a run that overlaps another one is accepted")
	}
}
