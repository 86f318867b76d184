package search

import (
	"strings"
	"testing"
	"time"
)

// A reader must see each figure in its column, and no figure for a measurement that was left out.
func TestTables(t *testing.T) {
	r := results{
		trials: []trial{{
			size: 10_000, nodes: 1, withGraph: true, write: cost{wall: 50}, bytes: 900,
			flat: finding{recall: 1}, hnsw: finding{0.996, cost{wall: 800, cpu: 700}},
			graph: graph{write: cost{wall: 1000}, bytes: 1500, effort: 50, finding: finding{0.995, cost{wall: 500, cpu: 400}}},
		}, {size: 10_000, nodes: 3, tablets: 16, flat: finding{recall: 1}, hnsw: finding{recall: 0.98}}},
		rows: []row{{"SET", "without an index", 2.5, 2.5}},
	}
	var out strings.Builder
	r.write(&out, options{})
	for _, want := range []string{
		"| HNSW query on 10000 vectors: us | 800 | VSIM with EF 50: 500 | 1.60 |\n",
		"| vectors written and searchable, a second | 20000 | VADD: 1000 | 20.00 |\n",
		"| 900 | vector set: 1500 | 0.60 |\n",
		"| SET | 2.5 | without an index: 2.5 | 1.00 |\n",
		"| figure | 10000 vectors | 10000 vectors, 3 nodes, 16 tablets |\n",
		"| FLAT: recall@10 | 1.0000 | 1.0000 |\n",
		"| HNSW: recall@10 | 0.9960 | 0.9800 |\n",
		"| Redis 8.8: VADD, a second | 1000 | |\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
	if strings.Contains(out.String(), "heap") {
		t.Errorf("a row without figures is in\n%s", out.String())
	}
}

// More effort than Redis needs for the recall would make Quord look faster than it is.
func TestRedisGetsTheLeastEffort(t *testing.T) {
	recalls := []float64{0.9, 0.98, 0.989, 0.9905, 0.991}
	for wanted, want := range map[float64]int{0.5: 0, 0.982: 1, 0.983: 2, 1: 2} {
		if got := firstWithRecall(recalls, wanted); got != want {
			t.Errorf("for the recall %v: the effort number %d, want %d", wanted, got, want)
		}
	}
}

// A mistyped flag must end the run at once, and not leave a part out after minutes.
func TestBadFlagsAreRefused(t *testing.T) {
	for _, c := range [][3]string{{"vector", "1000", "-parts"}, {"text", "1e6", "-vectors"}, {"text", "1000,9", "-vectors"}, {"text", "1000", "-rounds"}} {
		o := options{duration: time.Second, passages: leastDocuments}
		if err := o.complete(c[0], c[1]); err == nil || !strings.HasPrefix(err.Error(), c[2]) {
			t.Errorf("-parts %s -vectors %s: %v, want an error about %s", c[0], c[1], err, c[2])
		}
	}
}
