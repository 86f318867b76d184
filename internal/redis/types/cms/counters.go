package cms

import (
	"math"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// counters is the sketch of a key while a command uses it.
type counters struct {
	*sparse.Value
	*sketch.CountMinShape
}

func open(v eval.View, key []byte) (c counters, problem string) {
	switch value, problem := sparse.Open(v, sketch.CountMin, key); problem {
	case "":
		return counters{value, value.Shape.(*sketch.CountMinShape)}, "" //nolint:forcetypeassert // the kind decides it
	case sparse.ErrNotFound:
		return c, "CMS: key does not exist"
	default:
		return c, problem
	}
}

// opening makes a command that begins by opening its first key.
var opening = sparse.Opening(open)

// add increases the counters of an item, and returns its estimate. by is at most math.MaxInt64. With 0, add changes nothing.
func (c counters) add(item []byte, by uint64) (estimate uint32) {
	hashes := c.Hashes(item)
	estimate = math.MaxUint32
	for row := range c.Depth {
		offset := (row*c.Width + hashes.Below(c.Width)) * sketch.CounterBytes
		n := uint32(min(uint64(c.Number(offset))+by, math.MaxUint32))
		if by > 0 {
			c.SetNumbers(offset, n)
		}
		estimate = min(estimate, n)
	}
	c.Count = min(c.Count+by, math.MaxInt64)
	return estimate
}
