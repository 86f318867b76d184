package topk

import (
	"math"

	"github.com/quorddb/quord/internal/redis/lua/elementary"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// hashed is an item with its hashes.
type hashed struct {
	name        []byte
	fingerprint uint32
	buckets     sketch.Numbers
}

func (l list) hash(item []byte) hashed {
	h := hashed{name: item, buckets: l.Hashes(item)}
	h.fingerprint = uint32(h.buckets.Next())
	return h
}

// count counts an item some times in its buckets, and returns its estimate. With 0 times, it changes nothing. It ends early if the list
// is exhausted.
func (l list) count(h hashed, times uint64) (estimate uint32) {
	for row := range l.Depth {
		offset := (row*l.Width + h.buckets.Below(l.Width)) * sketch.BucketBytes
		owner, before := l.Number(offset), l.Number(offset+sketch.CounterBytes)
		count, left := before, times
		if owner != h.fingerprint {
			count, left = l.wearDown(count, times)
		}
		if left > 0 {
			owner, count = h.fingerprint, uint32(min(uint64(count)+left, math.MaxUint32))
		}
		if left > 0 || count != before {
			l.SetNumbers(offset, owner, count)
		}
		if owner == h.fingerprint {
			estimate = max(estimate, count)
		}
		if times > 1 && l.Exhausted() != "" {
			break
		}
	}
	return estimate
}

// wearDown tries some times to lower the count of another item. If the count reaches 0, left is the number of unused tries, plus the
// one that has emptied the bucket.
func (l list) wearDown(count uint32, tries uint64) (lowered uint32, left uint64) {
	for count > 0 && tries > 0 {
		tries -= l.failures(power(l.Decay, count), tries)
		if tries == 0 {
			break
		}
		count--
		if count > 0 {
			tries--
		}
	}
	return count, tries
}

// logProbes is the work of two logarithms.
const logProbes = 16

// failures draws how many tries fail before one succeeds, up to most. It inverts the geometric distribution, so the failures take
// no time. The conversions to float64 keep a processor from fusing a product with a sum.
func (l list) failures(success float64, most uint64) uint64 {
	const precision = 1 << 53
	l.Changed = true
	l.Probed(2)
	drawn, failure := float64(float64(1+l.Chance.Below(precision))/precision), 1-float64(success)
	switch {
	case drawn > failure:
		return 0
	case most == 1 || failure == 1:
		return most
	}
	l.Probed(logProbes)
	return uint64(min(elementary.Log(drawn)/elementary.Log(failure), float64(most)))
}

// power returns base to the power of n. Unlike math.Pow, it has the same result on every processor.
func power(base float64, n uint32) float64 {
	result := 1.0
	for ; n > 0; n >>= 1 {
		if n&1 != 0 {
			result *= base
		}
		base *= base
	}
	return result
}
