package hot

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// use counts the cost of a command, as a session does.
func (n *node) use(s *CostSampler, line string, bytes, work int64) {
	if cmd := parse(line); s.Picks(bytes + work) {
		n.CountCost(s, bytes, work, Use{Spec: cmd.Spec, Args: cmd.Args})
	}
}

// A key with few commands is named for its bytes or its work, among many other large values and from short connections too. It is
// forgotten when that ends.
func TestCostlyKeys(t *testing.T) {
	n := newNode(t)
	steady := NewCostSampler(0)
	for i := range 1000 { // each takes 9 ms
		short := NewCostSampler(int64(i + 1))
		n.use(&short, "GET large", 90_000, 0)
		n.use(&steady, fmt.Sprint("SET other", i, " v"), 100_000, 0)
		if i%100 == 0 {
			n.use(&steady, "SORT slow STORE slow", 0, 90_000_000)
		}
		n.pass(9 * time.Millisecond)
	}
	near := func(got, want int64) bool { return got > want*8/10 && got < want*12/10 }
	keys := DecodeReport(AppendReport(nil, n.Report()))
	if len(keys) != 2 || keys[0].Key != "large" || !near(keys[0].BytesPerSecond, 10e6) || !near(keys[0].ReadsPerSecond, 111) ||
		keys[1].Key != "slow" || !near(keys[1].WorkMicrosPerSecond, 100_000) {
		t.Fatalf("the costly keys are %+v", keys)
	}
	busy := slices.Repeat([]admin.HotKey{{Key: "busy", ReadsPerSecond: 1000}}, 9)
	if first := First(slices.Concat(busy, keys), 4); !slices.Equal(first, slices.Concat(busy[:4], keys)) {
		t.Errorf("beside busier keys, the status has %+v", first)
	}
	if n.pass(2 * period); len(n.Report()) > 0 {
		t.Errorf("later, the costly keys are %+v", n.Report())
	}
}
