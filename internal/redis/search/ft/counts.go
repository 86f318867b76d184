package ft

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// SumCounts returns the sum of the results of Call.Counts.
func SumCounts(parts [][]byte) ([]byte, error) {
	var sum shard.Counts
	for _, part := range parts {
		counts, err := decodeCounts(part, func([]byte) bool { return true })
		if err != nil {
			return nil, err
		}
		sum.Add(counts)
	}
	return appendCounts(nil, sum), nil
}

func appendCounts(dst []byte, c shard.Counts) []byte {
	dst = appendNumbers(append(dst, formatNumber), c.Documents, c.Length, uint64(len(c.Terms)))
	for _, name := range slices.Sorted(maps.Keys(c.Terms)) {
		dst = binary.AppendUvarint(codec.AppendBlob(dst, []byte(name)), c.Terms[name])
	}
	return dst
}

func appendNumbers[T int | int64 | uint64](dst []byte, numbers ...T) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

// decodeCounts decodes counts, with the terms that the caller wants.
func decodeCounts(part []byte, wants func(name []byte) bool) (shard.Counts, error) {
	r := openPart(part)
	c := shard.Counts{Documents: r.Uvarint(), Length: r.Uvarint(), Terms: map[string]uint64{}}
	for range r.Count(2) {
		if name, n := r.Blob(), r.Uvarint(); wants(name) {
			c.Terms[string(name)] = n
		}
	}
	if !r.Done() {
		return shard.Counts{}, errDamaged
	}
	return c, nil
}
