package hot

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A node reports up to maxReported keys for their commands, and maxCostly further ones for their cost.
const maxReported, maxCostly = 16, 8

// Metrics describes the hot keys of a node.
type Metrics struct {
	// Hottest holds the first of the Hot keys, the busiest one first.
	Hottest []admin.HotKey
	Hot     int
	// Copies is the number of copies, Bytes their memory, and MaxBytes its limit.
	Copies          int
	Bytes, MaxBytes int64
	Fetches         uint64
	// Found and Missed count the reads that copies have answered, of keys that existed or did not.
	Found, Missed uint64
}

// Metrics returns the current metrics. It frees the copies of keys that are no longer hot.
func (k *Keys) Metrics() Metrics {
	now := k.host.Now()
	m := Metrics{MaxBytes: k.cfg.MaxBytes, Fetches: k.fetches.Load(), Found: k.found.Load(), Missed: k.missed.Load()}
	for _, v := range k.copies(now) {
		m.Copies, m.Bytes = m.Copies+1, m.Bytes+v.size
	}
	for e := range k.sketch.entries() {
		if !e.isHot(now) {
			continue
		}
		key := admin.HotKey{
			Key: e.name, Database: int(e.database),
			ReadsPerSecond: int64(math.Round(e.rate(&e.reads, now))), WritesPerSecond: int64(math.Round(e.rate(&e.writes, now))),
		}
		if v := e.value.Load(); v != nil && !v.refused {
			key.Copies = 1
		}
		m.Hottest = append(m.Hottest, key)
	}
	m.Hot = len(m.Hottest)
	m.Hottest = Sum(m.Hottest)
	m.Hottest = m.Hottest[:min(len(m.Hottest), maxReported)]
	return m
}

// Report returns the hottest keys and the costliest ones, in the order of Sum.
func (k *Keys) Report() []admin.HotKey {
	keys, added := k.Metrics().Hottest, 0
	for _, c := range k.costly.list(k.host.Now()) {
		if i := slices.IndexFunc(keys, func(h admin.HotKey) bool { return h.Key == c.Key && h.Database == c.Database }); i >= 0 {
			keys[i].BytesPerSecond, keys[i].WorkMicrosPerSecond = c.BytesPerSecond, c.WorkMicrosPerSecond
		} else if added < maxCostly {
			keys, added = append(keys, c), added+1
		}
	}
	return Sum(keys)
}

// First returns the first n keys of a result of Sum, and then the costly ones among the n/2 with the highest cost, in the same order.
func First(keys []admin.HotKey, n int) (first []admin.HotKey) {
	costliest := slices.Clone(keys)
	SortByCost(costliest)
	for i, key := range keys {
		if i < n || key.BytesPerSecond+key.WorkMicrosPerSecond > 0 && slices.Index(costliest, key) < n/2 {
			first = append(first, key)
		}
	}
	return first
}

// copies yields the copies of the hot keys, and drops all others.
func (k *Keys) copies(now time.Duration) iter.Seq2[*entry, *value] {
	return func(yield func(*entry, *value) bool) {
		for e := range k.sketch.entries() {
			if !e.isHot(now) {
				e.drop()
			}
			if v := e.value.Load(); v != nil && !v.refused && !yield(e, v) {
				return
			}
		}
	}
}

// Sum adds up the figures that several nodes report for the same key. It returns each key once, the busiest one first.
func Sum(reported []admin.HotKey) (sums []admin.HotKey) {
	index := map[admin.HotKey]int{}
	for _, key := range reported {
		name := admin.HotKey{Key: key.Key, Database: key.Database}
		i, known := index[name]
		if !known {
			i, index[name], sums = len(sums), len(sums), append(sums, name)
		}
		sums[i].ReadsPerSecond += key.ReadsPerSecond
		sums[i].WritesPerSecond += key.WritesPerSecond
		sums[i].Copies += key.Copies
		sums[i].BytesPerSecond += key.BytesPerSecond
		sums[i].WorkMicrosPerSecond += key.WorkMicrosPerSecond
	}
	slices.SortFunc(sums, func(a, b admin.HotKey) int {
		return cmp.Or(cmp.Compare(b.ReadsPerSecond+b.WritesPerSecond, a.ReadsPerSecond+a.WritesPerSecond),
			cmp.Compare(a.Key, b.Key), cmp.Compare(a.Database, b.Database))
	})
	return sums
}

// AppendReport appends keys for another node. The report is an array in RESP, with an array for each key: its name, database, reads,
// writes and copies, and since 0.7.0 its bytes and its work. A later release may add elements to these.
func AppendReport(out []byte, keys []admin.HotKey) []byte {
	out = resp.AppendArray(out, len(keys))
	for _, key := range keys {
		out = resp.AppendBulk(resp.AppendArray(out, 7), key.Key)
		for _, n := range [...]int64{int64(key.Database), key.ReadsPerSecond, key.WritesPerSecond, int64(key.Copies), key.BytesPerSecond, key.WorkMicrosPerSecond} {
			out = resp.AppendInt(out, n)
		}
	}
	return out
}

// DecodeReport returns the keys in a report. It returns none for any other text, such as the error of a node that does not know the
// question.
func DecodeReport(text []byte) (keys []admin.HotKey) {
	report, _, err := resp.Parse(text)
	if err != nil {
		return nil
	}
	most := [...]int64{record.Databases - 1, math.MaxInt32, math.MaxInt32, math.MaxInt32, 1 << 48, 1 << 38} // sums do not overflow
	for _, key := range report.Elems[:min(len(report.Elems), maxReported+maxCostly)] {
		var n [6]int64
		if len(key.Elems) < 5 {
			return nil
		}
		for i := range min(len(n), len(key.Elems)-1) {
			var ok bool
			if n[i], ok = key.Elems[1+i].Int(); !ok || n[i] < 0 || n[i] > most[i] {
				return nil
			}
		}
		keys = append(keys, admin.HotKey{
			Key: string(key.Elems[0].Text), Database: int(n[0]), ReadsPerSecond: n[1], WritesPerSecond: n[2], Copies: int(n[3]),
			BytesPerSecond: n[4], WorkMicrosPerSecond: n[5],
		})
	}
	return keys
}
