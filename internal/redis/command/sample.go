package command

import (
	"bytes"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// sample holds the arguments of HRANDFIELD, SRANDMEMBER and ZRANDMEMBER: key, count and an option that adds values.
type sample struct {
	counted    bool
	count      int64 // negative: elements may repeat
	withValues bool
}

// maxRepeated is the maximum number of elements of a reply in which they may repeat.
const maxRepeated = 1 << 20

var errTooManyRepeated = fmt.Sprintf("ERR at most %d elements that may repeat can be returned", maxRepeated)

// parseSample parses the arguments, including the name. option is the word that adds values, or empty.
func parseSample(v View, args [][]byte, option string) (c sample, problem string) {
	if len(args) == 2 {
		return c, ""
	}
	if option == "" && len(args) > 3 {
		return c, errSyntax
	}
	c.counted = true
	var ok bool
	c.count, ok = resp.ParseInt(args[2])
	switch {
	case !ok:
		return c, errNotInteger
	case c.count == math.MinInt64:
		return c, fmt.Sprintf("ERR value is out of range, value must between %d and %d", math.MinInt64+1, math.MaxInt64)
	case len(args) > 4 || len(args) == 4 && (option == "" || !equalFold(args[3], option)):
		return c, errSyntax
	}
	c.withValues = len(args) == 4
	switch {
	case c.withValues && (c.count > math.MaxInt64/2 || c.count < math.MinInt64/2):
		return c, "ERR value is out of range"
	case c.count < -maxRepeated && !v.Format().Has(format.LateSampleBound):
		return c, errTooManyRepeated
	}
	return c, ""
}

// population are the elements of a collection, with their values if they have any.
type population struct {
	length int
	random func() (element, value []byte)
	each   func(fn func(element, value []byte) bool)
	// value appends a value.
	value func(dst, value []byte) []byte
}

// reply appends random elements.
func (c *sample) reply(v View, out []byte, from population) []byte {
	if !c.counted {
		if from.length == 0 {
			return resp.AppendNull(out)
		}
		element, _ := from.random()
		return resp.AppendBulk(out, element)
	}
	if c.count < -maxRepeated && from.length > 0 {
		return resp.AppendError(out, errTooManyRepeated)
	}
	r := collect(out)
	add := func(element, value []byte) bool {
		pair := c.withValues && v.RESP3()
		if pair {
			r.out = resp.AppendArray(r.out, 2)
		}
		more := r.bulk(element)
		if more && c.withValues {
			r.out = from.value(r.out, value)
			r.n++
		}
		if pair {
			r.n--
		}
		return more
	}
	switch {
	case from.length == 0 || c.count == 0:
	case c.count < 0:
		for i := int64(0); i > c.count; i-- {
			if !add(from.random()) {
				break
			}
		}
	case c.count >= int64(from.length):
		from.each(add)
	default:
		c.distinct(v, from, add)
	}
	return endArray(&r)
}

// distinct calls add with count different elements. There are more.
func (c *sample) distinct(v View, from population, add func(element, value []byte) bool) {
	left, count := int64(from.length), c.count
	if count > left/3 { // select from all, each with the same probability
		from.each(func(element, value []byte) bool {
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
	seen := make(map[string]bool, count)
	addNew := func(element, value []byte) bool {
		if seen[string(element)] {
			return true
		}
		seen[string(element)] = true
		return add(bytes.Clone(element), value) && int64(len(seen)) < count
	}
	for range maxDraws * count {
		if !addNew(from.random()) {
			return
		}
	}
	from.each(addNew)
}

// maxDraws is the number of random elements for each different one, beyond which the first others complete the reply. On average, less
// than two are needed, unless somebody has chosen elements with equal hashes: most of these are never drawn.
const maxDraws = 16
