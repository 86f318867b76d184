package eval

import (
	"bytes"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Sample holds the arguments of HRANDFIELD, SRANDMEMBER and ZRANDMEMBER: key, count and an option that adds values.
type Sample struct {
	counted    bool
	Count      int64 // negative: elements may repeat
	withValues bool
}

// maxRepeated is the maximum number of elements of a reply in which they may repeat.
const maxRepeated = 1 << 20

var errTooManyRepeated = fmt.Sprintf("ERR at most %d elements that may repeat can be returned", maxRepeated)

// ParseSample parses the arguments, including the name. option is the word that adds values, or empty.
func ParseSample(v View, args [][]byte, option string) (c Sample, problem string) {
	if len(args) == 2 {
		return c, ""
	}
	if option == "" && len(args) > 3 {
		return c, ErrSyntax
	}
	c.counted = true
	var ok bool
	c.Count, ok = resp.ParseInt(args[2])
	switch {
	case !ok:
		return c, ErrNotInteger
	case c.Count == math.MinInt64:
		return c, fmt.Sprintf("ERR value is out of range, value must between %d and %d", math.MinInt64+1, math.MaxInt64)
	case len(args) > 4 || len(args) == 4 && (option == "" || !EqualFold(args[3], option)):
		return c, ErrSyntax
	}
	c.withValues = len(args) == 4
	switch {
	case c.withValues && (c.Count > math.MaxInt64/2 || c.Count < math.MinInt64/2):
		return c, "ERR value is out of range"
	case c.Count < -maxRepeated && !v.Format().Has(format.LateSampleBound):
		return c, errTooManyRepeated
	}
	return c, ""
}

// Population are the elements of a collection, with their values if they have any.
type Population struct {
	Length int
	Random func() (element, value []byte)
	Each   func(fn func(element, value []byte) bool)
	// Value appends a value.
	Value func(dst, value []byte) []byte
}

// pickWork is the work that each element of a sample with repetitions counts.
const pickWork = 16

// Reply appends random elements.
func (c *Sample) Reply(v View, out []byte, from Population) []byte {
	if !c.counted {
		if from.Length == 0 {
			return resp.AppendNull(out)
		}
		element, _ := from.Random()
		return resp.AppendBulk(out, element)
	}
	if c.Count < -maxRepeated && from.Length > 0 {
		return resp.AppendError(out, errTooManyRepeated)
	}
	r := Collect(v, out)
	add := func(element, value []byte) bool {
		pair := c.withValues && v.RESP3()
		if pair {
			r.Out = resp.AppendArray(r.Out, 2)
		}
		more := r.Bulk(element)
		if more && c.withValues {
			r.Out = from.Value(r.Out, value)
			r.N++
		}
		if pair {
			r.N--
		}
		return more
	}
	switch {
	case from.Length == 0 || c.Count == 0:
	case c.Count < 0:
		counts := v.Format().Has(format.ReadsAmongWrites) // picks from a small collection read nothing that counts
		for i := int64(0); i > c.Count; i-- {
			if counts {
				v.Spend(pickWork)
			}
			if !add(from.Random()) {
				break
			}
		}
	case c.Count >= int64(from.Length):
		from.Each(add)
	default:
		c.Distinct(v, from, add)
	}
	return EndArray(&r)
}

// Distinct calls add with count different elements. There are more.
func (c *Sample) Distinct(v View, from Population, add func(element, value []byte) bool) {
	left, count := int64(from.Length), c.Count
	if count > left/3 { // select from all, each with the same probability
		from.Each(func(element, value []byte) bool {
			if int64(v.Random()%uint64(left)) < count {
				count--
				if !add(element, value) {
					return false
				}
			}
			left--
			return left > 0 && count > 0
		})
		return
	}
	v.Hold(int(count) * ElementCost)
	seen := make(map[string]bool, count)
	addNew := func(element, value []byte) bool {
		if seen[string(element)] {
			return true
		}
		seen[string(element)] = true
		return add(bytes.Clone(element), value) && int64(len(seen)) < count
	}
	for range maxDraws * count {
		if !addNew(from.Random()) {
			return
		}
	}
	from.Each(addNew)
}

// maxDraws is the number of random elements for each different one, beyond which the first others complete the reply. On average, less
// than two are needed, unless somebody has chosen elements with equal hashes: most of these are never drawn.
const maxDraws = 16
