package census

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/serving/indexing"
)

const (
	// warnPercent is the percentage of --search-memory in use at which the status warns.
	warnPercent = 80
	// A summary names at most maxNames unfit indexes for leaders, and as many for followers. It cuts each name to maxNameBytes.
	maxNames, maxNameBytes = 3, 64
)

// summary describes all shards of a node.
type summary struct {
	bytes, limit int64
	// fitting describes the shards that fit into memory. Only Replicas, Building and Built are set.
	fitting            indexing.IndexReport
	leaders, followers unfit
}

// unfit describes the indexes for which a node lacks memory, either as a leader or as a follower.
type unfit struct {
	indexes int
	needs   int64
	names   []string // of the first ones
}

func (u *unfit) add(name string, needs int64) {
	u.indexes, u.needs = u.indexes+1, u.needs+needs
	if len(name) > maxNameBytes {
		name = strings.ToValidUTF8(name[:maxNameBytes], "") + "..."
	}
	if len(u.names) < maxNames {
		u.names = append(u.names, name)
	}
}

// Summary returns the summary for the node's status.
func (c *Census) Summary() []byte { return summarize(c.report()) }

func summarize(report indexing.Report) []byte {
	if len(report.Indexes) == 0 {
		return nil
	}
	var leaders, followers unfit
	for _, x := range report.Indexes {
		switch { // an index that is unfit in both roles counts under leaders, with its whole need
		case x.UnfitLeaders > 0:
			leaders.add(x.Name, x.Needs)
		case x.UnfitFollowers > 0:
			followers.add(x.Name, x.Needs)
		}
	}
	all := indexing.Sum(report.Indexes)
	dst := appendNumbers(nil, report.Bytes, report.Limit, int64(all.Fitting()), int64(all.Building), int64(all.Built*whole))
	for _, u := range []unfit{leaders, followers} {
		dst = appendNumbers(dst, int64(u.indexes), u.needs, int64(len(u.names)))
		for _, name := range u.names {
			dst = codec.AppendBlob(dst, []byte(name))
		}
	}
	return dst
}

// decodeSummary returns false for a node without shards.
func decodeSummary(b []byte) (s summary, ok bool) {
	r := codec.NewReader(b)
	s = summary{bytes: size(&r), limit: size(&r), fitting: indexing.IndexReport{Replicas: count(&r), Building: count(&r), Built: share(&r)}}
	for _, u := range []*unfit{&s.leaders, &s.followers} {
		u.indexes, u.needs = count(&r), size(&r)
		for range r.Count(1) {
			u.names = append(u.names, string(r.Blob()))
		}
	}
	return s, !r.Failed() && s.limit > 0
}

// Summaries collects the members' summaries for a status. The zero value is empty.
type Summaries struct {
	search        *admin.Search
	fitting       indexing.IndexReport
	why, warnings []string
}

// Add adds the summary of a node. describe returns a node's name for messages.
func (all *Summaries) Add(id ident.NodeID, encoded []byte, describe func(ident.NodeID) string) {
	s, ok := decodeSummary(encoded)
	if !ok {
		return
	}
	own := admin.SearchMemory{ID: id.String(), Bytes: s.bytes, LimitBytes: s.limit}
	if all.search == nil {
		all.search = &admin.Search{Fullest: own}
	}
	if usedPercent(own) > usedPercent(all.search.Fullest) {
		all.search.Fullest = own
	}
	all.search.Bytes += s.bytes
	all.fitting = all.fitting.Plus(s.fitting)
	if s.leaders.indexes > 0 {
		all.why = append(all.why, s.lack(describe(id), s.leaders, "leads, so searches answer OOM"))
	}
	if s.followers.indexes > 0 {
		all.warnings = append(all.warnings, s.lack(describe(id), s.followers, "follows, so searches may fail after a change of leader"))
	}
	if used := usedPercent(own); used >= warnPercent && s.leaders.indexes+s.followers.indexes == 0 {
		all.warnings = append(all.warnings, fmt.Sprintf("the indexes on %s take %d %% of its --search-memory of %s: raise it, or add nodes, before searches fail",
			describe(id), int(used), mib(s.limit)))
	}
}

// Explain adds the state of search to a status, without its list of indexes.
func (all *Summaries) Explain(out *admin.Status) {
	if all.search == nil {
		return
	}
	all.search.Building, all.search.BuiltPercent = all.fitting.Building, builtPercent(all.fitting)
	out.Search, out.Why, out.Warnings = all.search, append(out.Why, all.why...), append(out.Warnings, all.warnings...)
}

// lack returns the message about a node's unfit indexes. role completes the phrase "in tablets that it".
func (s *summary) lack(node string, u unfit, role string) string {
	var quoted []string
	for _, name := range u.names {
		quoted = append(quoted, strings.ReplaceAll(strconv.Quote(name), "`", `\x60`)) // in a status, backticks mark commands
	}
	names := "the index " + strings.Join(quoted, ", ")
	if u.indexes > 1 {
		names = "the indexes " + strings.Join(quoted, ", ")
	}
	if more := u.indexes - len(u.names); more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%s has no memory for %s in tablets that it %s: it needs about %s more, and has %s free. "+
		"Raise its --search-memory of %s, add nodes, or delete indexes or documents", node, names, role, mib(u.needs), mib(max(s.limit-s.bytes, 0)), mib(s.limit))
}

func usedPercent(m admin.SearchMemory) float64 { return 100 * float64(m.Bytes) / float64(m.LimitBytes) }

func mib(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }
