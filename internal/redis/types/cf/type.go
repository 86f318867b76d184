// Package cf is the type of cuckoo filters, with the commands CF.* of Redis 8 (Fan et al., "Cuckoo Filter: Practically Better Than
// Bloom", 2014).
//
// An item has a fingerprint from 1 to 255, and two buckets in each layer. Either bucket follows from the other and the fingerprint, so a
// fingerprint can move to make room. If that fails, the filter gets another layer. A full layer seems to have an absent item with a
// probability of at most 2/255 times the bucket size.
//
// Departs from the paper: both buckets lie in one chunk (package sketch), so that a fingerprint cannot escape an export by moving. The
// hashes of the new item choose the fingerprints that move, so that all replicas and standbys choose the same.
//
// # Formats
//
// Package sparse stores the layers, the oldest first. A layer is its buckets. Each byte of a bucket is a fingerprint, or 0 if it is free.
package cf

import (
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// Type describes cuckoo filters.
var Type = sparse.NewType(sketch.Cuckoo, format.Sketches, eval.CuckooCategory, commands)

const (
	perLookup = "O(L) for each item, where L is the number of layers."
	perInsert = "O(L+I) for each item, where L is the number of layers and I is MAXITERATIONS."
)

func optionArg(name string) eval.Argument {
	return eval.Optional(eval.After(strings.ToUpper(name), sparse.Integer(name)))
}

var insertArgs = []eval.Argument{optionArg("capacity"), eval.Optional(eval.Word("NOCREATE")), eval.Word("ITEMS"), sparse.ItemsArg}

var commands = []eval.Spec{
	sparse.Command("cf.reserve", "Creates a cuckoo filter with a capacity.", "1.0.0", eval.Constant, -3, sparse.Writes|eval.Fast,
		evalReserve, sparse.Integer("capacity"), optionArg("bucketsize"), optionArg("maxiterations"), optionArg("expansion")),
	sparse.Command("cf.add", "Adds an item to a cuckoo filter.", "1.0.0", perInsert, 3, sparse.Writes,
		eval.With(evalAdd, always), sparse.ItemArg),
	sparse.Command("cf.addnx", "Adds an item to a cuckoo filter, unless that seems to have it.", "1.0.0", perInsert, 3, sparse.Writes,
		eval.With(evalAdd, ifAbsent), sparse.ItemArg),
	sparse.Command("cf.insert", "Adds items to a cuckoo filter, with the options for a new one.", "1.0.0", perInsert, -4, sparse.Writes,
		eval.With(evalInsert, always), insertArgs...),
	sparse.Command("cf.insertnx", "Adds those items to a cuckoo filter that it seems to lack.", "1.0.0", perInsert, -4, sparse.Writes,
		eval.With(evalInsert, ifAbsent), insertArgs...),
	sparse.WithKeyFlags("RW delete", sparse.Command("cf.del", "Removes an item from a cuckoo filter once.", "1.0.0", perLookup, 3,
		eval.Write|eval.Fast, evalDel, sparse.ItemArg)),
	sparse.Command("cf.exists", "Tells whether a cuckoo filter may have an item.", "1.0.0", perLookup, 3, sparse.Reads,
		evalExists, sparse.ItemArg),
	sparse.Command("cf.mexists", "Tells for each item whether a cuckoo filter may have it.", "1.0.0", perLookup, -3, sparse.Reads,
		evalMExists, sparse.ItemsArg),
	sparse.Command("cf.count", "Estimates how often a cuckoo filter has an item.", "1.0.0", perLookup, 3, sparse.Reads,
		evalCount, sparse.ItemArg),
	sparse.Command("cf.info", "Describes a cuckoo filter.", "1.0.0", eval.Constant, 2, sparse.Reads, evalInfo),
}
