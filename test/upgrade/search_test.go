package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// searched is the number of hashes that are written before the raise, and found after it.
const searched = 40

var createIndex = []any{"FT.CREATE", "searched", "PREFIX", 1, "searched:", "SCHEMA", "n", "NUMERIC"}

// trySearch writes the hashes for wantSearch. It checks that a cluster before format 4 refuses search: a definition in a log would stop
// the nodes that go back.
func (r release) trySearch(t *testing.T, n *cluster.Node) {
	t.Helper()
	ctx, c := step(t, "trying search"), connect(t, n, 0)
	for i := range searched {
		must(t, c.HSet(ctx, fmt.Sprint("searched:", i), "n", i).Err())
	}
	if r.format >= 4 {
		return
	}
	for _, command := range [][]any{createIndex, {"FT.SEARCH", "searched", "*"}, {"FT._LIST"}} {
		if err := c.Do(ctx, command...).Err(); !strings.Contains(fmt.Sprint(err), fmt.Sprint("quord set format ", newest)) {
			t.Errorf("%v before the raise: %v", command, err)
		}
	}
}

// wantSearch checks that an index has the hashes of trySearch after the raise. It deletes them.
func wantSearch(t *testing.T, n *cluster.Node) {
	t.Helper()
	ctx, c := step(t, "searching"), connect(t, n, 0)
	must(t, c.Do(ctx, createIndex...).Err())
	found, err := c.Do(ctx, "FT.SEARCH", "searched", "*", "NOCONTENT", "SORTBY", "n", "LIMIT", 0, 2).Result()
	if want := fmt.Sprintf("[%d searched:0 searched:1]", searched); err != nil || fmt.Sprint(found) != want {
		t.Errorf("the search after the raise: %v, %v, want %s", found, err, want)
	}
	must(t, c.Do(ctx, "FT.DROPINDEX", "searched", "DD").Err())
}
