package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// An operator learns before a split that a program uses keys of several slots together, and can forbid automatic splits. The
// program still works after a split.
func TestAnOperatorDecidesAboutSplits(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx := within(t, 2*time.Minute, "splitting")
	split := func(args ...string) (s admin.Split) {
		t.Helper()
		out, errs, code, err := c.Quord(ctx, c.Nodes[2], append([]string{"split", "0", "--json"}, args...)...)
		if err != nil || code != 0 || json.Unmarshal(out, &s) != nil {
			t.Fatalf("%v, exit code %d: %s%s", err, code, out, errs)
		}
		return s
	}
	db := client(t, c.Nodes[0])
	must(t, db.Set(ctx, "draft", "text", 0).Err())
	if s := split("--dry-run"); s.CrossSlot {
		t.Error(s.Answer)
	}
	must(t, db.Rename(ctx, "draft", "final").Err())
	if s := split("--dry-run"); !s.CrossSlot || !strings.Contains(s.Answer, "coordinator") {
		t.Error(s.Answer)
	}
	// A fourth node would be a reason to split the tablet.
	must(t, c.Do(ctx, c.Nodes[1], "set", "split", "never"))
	n, err := c.Grow()
	must(t, err)
	must(t, c.WaitJoined(ctx, n))
	until(ctx, t, func() bool {
		return slices.ContainsFunc(c.Nodes, func(n *cluster.Node) bool {
			s, err := c.Status(ctx, n)
			return err == nil && s.Tablets.Total == 1 && slices.ContainsFunc(s.Workers, func(w admin.Worker) bool {
				return strings.Contains(w.Why, "stays whole, because of `quord set split never`")
			})
		})
	}, func() string { return "no status says that the tablet stays whole\n" + tails(c) })
	split()
	must(t, db.Rename(ctx, "final", "draft").Err()) // slots 11175 and 3075
}
