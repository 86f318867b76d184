package census

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/serving/indexing"
)

// explain returns the status that follows from the reports of the nodes 1, 2 and so on.
func explain(reports ...indexing.Report) (out admin.Status) {
	var all Summaries
	for i, r := range reports {
		all.Add(ident.NodeID{byte(i + 1)}, summarize(r), func(id ident.NodeID) string { return fmt.Sprint("node ", id[0]) })
	}
	all.Explain(&out)
	return out
}

// An operator learns in time that memory runs out, and which indexes fail. A rebuild raises no alarm.
func TestWhatTheStatusSays(t *testing.T) {
	type indexes = []indexing.IndexReport
	const remedy = "Raise its --search-memory of 100.0 MiB, add nodes, or delete indexes or documents"
	fits := indexes{{Name: "a", Replicas: 2, Built: 2}}
	for _, c := range []struct {
		mib          int64
		indexes      indexes
		why, warning string
	}{
		{mib: 79, indexes: fits},
		{mib: 1, indexes: indexes{{Name: "a", Replicas: 2, Building: 2}}},
		{mib: 80, indexes: fits, warning: "the indexes on node 1 take 80 % of its --search-memory of 100.0 MiB: raise it, or add nodes, before searches fail"},
		{
			mib: 90, indexes: indexes{{Name: "a`\n", Replicas: 2, UnfitFollowers: 1, Needs: 20 << 20}},
			warning: `node 1 has no memory for the index "a\x60\n" in tablets that it follows, so searches may fail after a change of leader: ` +
				"it needs about 20.0 MiB more, and has 10.0 MiB free. " + remedy,
		},
		{
			mib: 90, indexes: indexes{
				{Name: "a", Replicas: 2, UnfitLeaders: 1, UnfitFollowers: 1, Needs: 20 << 20},
				{Name: "b", Replicas: 1, UnfitLeaders: 1, Needs: 1 << 20},
				{Name: strings.Repeat("c", 65), Replicas: 1, UnfitLeaders: 1},
				{Name: "d", Replicas: 1, UnfitLeaders: 1},
			},
			why: `node 1 has no memory for the indexes "a", "b", "` + strings.Repeat("c", 64) + `..." and 1 more in tablets that it leads, so searches answer OOM: ` +
				"it needs about 21.0 MiB more, and has 10.0 MiB free. " + remedy,
		},
	} {
		s := explain(indexing.Report{Bytes: c.mib << 20, Limit: 100 << 20, Indexes: c.indexes})
		if why, warning := strings.Join(s.Why, "|"), strings.Join(s.Warnings, "|"); why != c.why || warning != c.warning {
			t.Errorf("%d MiB, %+v:\nwhy     %s\nwarning %s", c.mib, c.indexes, why, warning)
		}
	}
}

// The status names the node that runs out of memory first, and a progress that reaches 100 only at the end.
func TestSummariesAddUp(t *testing.T) {
	none := indexing.Report{Limit: 100}
	if s := explain(none, none); s.Search != nil {
		t.Errorf("a cluster without indexes has %+v", s.Search)
	}
	got := explain(
		indexing.Report{Bytes: 50, Limit: 100, Indexes: []indexing.IndexReport{{Name: "a", Replicas: 2, Building: 1, Built: 1.5}}},
		none,
		indexing.Report{Bytes: 30, Limit: 50, Indexes: []indexing.IndexReport{{Name: "a", Replicas: 3, Building: 1, Built: 1.5, UnfitFollowers: 1}}},
	)
	want := &admin.Search{Bytes: 80, Fullest: admin.SearchMemory{ID: ident.NodeID{3}.String(), Bytes: 30, LimitBytes: 50}, Building: 2, BuiltPercent: 75}
	if d := cmp.Diff(want, got.Search); d != "" {
		t.Error(d)
	}
	if got := builtPercent(indexing.IndexReport{Replicas: 1, Building: 1, Built: 1}); got != 99 {
		t.Errorf("a shard that lacks a few slots is built to %d %%", got)
	}
}

// A status goes out every second, so it must not grow with the indexes.
func TestASummaryIsShort(t *testing.T) {
	report := indexing.Report{Bytes: 1 << 40, Limit: 1 << 40}
	for i := range 1024 {
		report.Indexes = append(report.Indexes, indexing.IndexReport{
			Name: fmt.Sprintf("%01000d", i), Replicas: 1000, UnfitLeaders: i % 2, UnfitFollowers: 1, Needs: 1 << 30,
		})
	}
	if n := len(summarize(report)); n > 512 {
		t.Errorf("the summary has %d bytes", n)
	}
}

// Each figure of another node arrives in its own field.
func TestReportsAddUp(t *testing.T) {
	x := indexing.IndexReport{
		Name: "b", Documents: 100, Failures: 2, CountedSlots: slot.Count / 4, Bytes: 1 << 33, Replicas: 11, Building: 5, Built: 1.25,
		UnfitLeaders: 1, UnfitFollowers: 6, Needs: 700,
	}
	received, ok := decodeReport(append(appendReport(nil, []indexing.IndexReport{{Name: "a"}, x}), "of a later version"...))
	s := sums{}
	s.add([]indexing.IndexReport{x})
	s.add(received)
	want := []admin.Index{{Name: "a", BuiltPercent: 100}, {
		Name: "b", Documents: 200, Failures: 4, Counted: 50, Bytes: 1 << 34, Shards: 22, Building: 10, BuiltPercent: 31,
		UnfitLeaders: 2, UnfitFollowers: 12, NeededBytes: 1400,
	}}
	if d := cmp.Diff(want, s.describe()); !ok || d != "" {
		t.Error(ok, d)
	}
}

// No bytes of another node end this one, or make it keep more than it has received.
func FuzzDecode(f *testing.F) {
	f.Fuzz(func(t *testing.T, b []byte) {
		var all Summaries
		all.Add(ident.NodeID{}, b, ident.NodeID.Short)
		all.Explain(&admin.Status{})
		indexes, _ := decodeReport(b)
		s := sums{}
		s.add(indexes)
		if n := len(s.describe()); n*leastIndexBytes > len(b) {
			t.Errorf("%d bytes describe %d indexes", len(b), n)
		}
	})
}
