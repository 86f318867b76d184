package census

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/serving/indexing"
)

const (
	// whole is the encoded progress of one complete shard.
	whole = 1000
	// leastIndexBytes is the least size of an index in a report: a byte for the length of its name, and one for each number.
	leastIndexBytes = 11
)

func appendReport(dst []byte, indexes []indexing.IndexReport) []byte {
	dst = appendNumbers(dst, int64(len(indexes)))
	for _, x := range indexes {
		dst = appendNumbers(codec.AppendBlob(dst, []byte(x.Name)), x.Documents, x.Failures, int64(x.CountedSlots), x.Bytes, int64(x.Replicas),
			int64(x.Building), int64(x.Built*whole), int64(x.UnfitLeaders), int64(x.UnfitFollowers), x.Needs)
	}
	return dst
}

func decodeReport(b []byte) (indexes []indexing.IndexReport, ok bool) {
	r := codec.NewReader(b)
	for range r.Count(leastIndexBytes) {
		indexes = append(indexes, indexing.IndexReport{
			Name: string(r.Blob()), Documents: size(&r), Failures: size(&r), CountedSlots: count(&r), Bytes: size(&r), Replicas: count(&r),
			Building: count(&r), Built: share(&r), UnfitLeaders: count(&r), UnfitFollowers: count(&r), Needs: size(&r),
		})
	}
	return indexes, !r.Failed()
}

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

func size(r *codec.Reader) int64    { return int64(min(r.Uvarint(), math.MaxInt64)) }
func count(r *codec.Reader) int     { return int(r.Uvarint32()) }
func share(r *codec.Reader) float64 { return float64(size(r)) / whole }

// sums adds up the reports of nodes, by index name.
type sums map[string]indexing.IndexReport

func (s sums) add(indexes []indexing.IndexReport) {
	for _, x := range indexes {
		s[x.Name] = x.Plus(s[x.Name])
	}
}

func (s sums) describe() (indexes []admin.Index) {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		x := s[name]
		indexes = append(indexes, admin.Index{
			Name: name, Documents: x.Documents, Failures: x.Failures, Counted: min(100*x.CountedSlots/slot.Count, 100), Bytes: x.Bytes, Shards: x.Replicas,
			Building: x.Building, BuiltPercent: builtPercent(x), UnfitLeaders: x.UnfitLeaders, UnfitFollowers: x.UnfitFollowers, NeededBytes: x.Needs,
		})
	}
	return indexes
}

// builtPercent returns the progress of some shards. It is below 100 while one of them is being built.
func builtPercent(x indexing.IndexReport) int {
	if x.Building == 0 {
		return 100
	}
	return min(int(100*x.Progress()), 99)
}
