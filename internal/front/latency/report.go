package latency

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// The objective counts as missed if more than one request in a thousand was late, and if that has lasted: there were at least leastLate,
// in at least leastPeriods, of which one is among the latest recentPeriods. So neither an election nor a few requests cause a warning.
const leastLate, leastPeriods, recentPeriods = 20, 4, 6

// Report has the latest requests of some nodes. Nodes exchange it as JSON.
type Report struct {
	Nodes  int              `json:"nodes"`
	Kinds  [kinds]histogram `json:"kinds"`
	Pauses Pauses           `json:"pauses,omitzero"`
}

type histogram struct {
	Buckets [buckets]uint64 `json:"buckets"`
	Periods [periods]Count  `json:"periods"` // the current one first
}

// Append appends the report for another node.
func (r *Report) Append(dst []byte) []byte {
	text, _ := json.Marshal(r) // never fails for this type
	return append(dst, text...)
}

// Decode returns the report of another node. It returns an empty one for any other text, such as that of an older version.
func Decode(text []byte) (r Report) {
	if json.Unmarshal(text, &r) != nil || r.Nodes != 1 {
		return Report{}
	}
	return r
}

// Add adds the requests of other nodes.
func (r *Report) Add(other *Report) {
	r.Nodes += other.Nodes
	r.Pauses.add(other.Pauses)
	for k := range kinds {
		h := &r.Kinds[k]
		for i, n := range other.Kinds[k].Buckets {
			h.Buckets[i] += n
		}
		for i, c := range other.Kinds[k].Periods {
			h.Periods[i].add(c)
		}
	}
}

func (c *Count) add(other Count) { c.Requests, c.Late = c.Requests+other.Requests, c.Late+other.Late }

func (c Count) misses() bool { return c.Late > c.Requests/1000 }

// percentile returns the time within which so many thousandths of the requests have ended, in microseconds.
func (h *histogram) percentile(requests, thousandths uint64) int64 {
	var sum uint64
	for i, n := range h.Buckets {
		if sum += n; n > 0 && 1000*sum >= thousandths*requests {
			return boundOf(i).Microseconds()
		}
	}
	return 0
}

func (h *histogram) describe(judged bool) admin.Percentiles {
	var all Count
	missedIn := 0
	for _, c := range h.Periods {
		if all.add(c); c.misses() {
			missedIn++
		}
	}
	lasts := all.Late >= leastLate && missedIn >= leastPeriods && slices.ContainsFunc(h.Periods[:recentPeriods], Count.misses)
	return admin.Percentiles{
		Requests: int64(all.Requests), Late: int64(all.Late), Missed: judged && all.misses() && lasts,
		P50Micros: h.percentile(all.Requests, 500), P99Micros: h.percentile(all.Requests, 990), P999Micros: h.percentile(all.Requests, 999),
	}
}

// Explain adds the latency to a status, and warnings of pauses and of each kind that misses the objective. An objective of 0 means none.
func (r *Report) Explain(s *admin.Status, objective time.Duration) {
	s.Latency = &admin.Latency{
		ObjectiveMillis: objective.Milliseconds(), Nodes: r.Nodes,
		Reads: r.Kinds[Read].describe(objective > 0), Writes: r.Kinds[Write].describe(objective > 0),
	}
	if r.Pauses.Count > 0 {
		s.Warnings = append(slices.Clip(s.Warnings), r.Pauses.warning())
	}
	for k, p := range [kinds]admin.Percentiles{s.Latency.Reads, s.Latency.Writes} {
		if p.Missed {
			s.Warnings = append(slices.Clip(s.Warnings), fmt.Sprintf("%d of the last %d %ss took longer than the latency-objective of %v, which "+
				"allows one in a thousand: `quord slowlog` and `quord clients` name the costly commands and clients", p.Late, p.Requests, Kind(k), objective))
		}
	}
}
