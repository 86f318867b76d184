// Package bf is the type of Bloom filters, with the commands BF.* of Redis 8. Package bloom computes their sizes and the bits of an item,
// and package sparse stores the bits.
package bf

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// Type describes Bloom filters.
var Type = sparse.NewType(sketch.Bloom, format.BloomFilters, eval.BloomCategory, commands)
