package heavy

import (
	"testing"
	"time"
)

// A heavy write whose end is never reported must not block others forever.
func TestABurdenEnds(t *testing.T) {
	var b Writes
	for i := range uint64(40) {
		b.begin(writeKey{number: i}, heavyWrite{cost: 1 << 20})
	}
	if !b.full(heavyWriteTimeout) {
		t.Error("a heavy write is accepted beyond the limit")
	}
	if b.full(heavyWriteTimeout + time.Second) {
		t.Error("a lost heavy write blocks others forever")
	}
}
