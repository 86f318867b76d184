package command_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/record"
)

// hugeSet stores the head of a sorted set: a million members below the score 1, as many from there on, and as many from 2 on. They have no
// elements, because the test would take long, and must not be read.
func hugeSet(v *memview.View, key []byte) {
	const part = 1 << 20
	head := binary.AppendUvarint([]byte{1}, 3*part) // the bytes of the elements and their number
	head = codec.AppendBlob(codec.AppendBlob(head, collection.First), collection.BeforeScore(3))
	head = append(head, 0, 0) // the number of the newest node, and the level of the root
	for _, start := range []collection.Bound{collection.First, collection.BeforeScore(1), collection.BeforeScore(2)} {
		head = codec.AppendBlob(binary.AppendUvarint(head, part), start)
	}
	v.Put(key, record.Record{Kind: record.SortedSet, Value: head, Elements: v.NewElements(key)})
}

// ZREMRANGEBYSCORE of millions of members answers at once. It would occupy all replicas for seconds, and then have no effect.
func TestHugeRangesAreRemovedAtOnceOrRefused(t *testing.T) {
	for c, want := range map[string]string{
		"ZREMRANGEBYSCORE z -inf +inf": ":3145728\r\n",
		"ZREMRANGEBYRANK z 0 -1":       ":3145728\r\n",
		"ZREMRANGEBYSCORE z -inf (2":   "-ERR at most 1048576 members of a larger set can be removed at once, and these are 2097152\r\n",
	} {
		v := &memview.View{}
		hugeSet(v, []byte("z"))
		if got := run(v, words(c)); got != want {
			t.Errorf("%s replies %q, want %q", c, got, want)
		}
		wantLeft := ":0\r\n"
		if strings.HasPrefix(want, "-") {
			wantLeft = ":3145728\r\n"
		}
		if got := run(v, words("ZCARD z")); got != wantLeft {
			t.Errorf("after %s, ZCARD replies %q", c, got)
		}
	}
	v := &memview.View{} // the same as for a small set
	add := []string{"ZADD z"}
	for i := range 70_000 {
		add = append(add, fmt.Sprint(i, " ", i))
	}
	run(v, words(strings.Join(add, " ")))
	if got := run(v, words("ZREMRANGEBYRANK z 10 69989")); got != ":69980\r\n" {
		t.Errorf("ZREMRANGEBYRANK replies %q", got)
	}
	if got := run(v, words("ZCOUNT z -inf +inf")); got != ":20\r\n" {
		t.Errorf("ZCOUNT replies %q", got)
	}
}
