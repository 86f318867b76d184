// Package topk is the type of top-k lists, with the commands TOPK.* of Redis 8 (Gong et al., "HeavyKeeper: An Accurate Algorithm for
// Finding Top-k Elephant Flows", 2018).
//
// An item has a bucket in each row. A bucket counts one item. Other items lower its count with a probability that falls exponentially with the
// count, and take the bucket at 0. So frequent items keep their buckets. An item's estimate is its highest count. It is never too high,
// unless two items of a bucket have the same fingerprint. A heap holds the k items with the highest estimates, with the least at its root.
//
// # Formats
//
// Package sparse stores these bytes. All numbers have 4 bytes, little endian:
//
//	for each bucket of each row   fingerprint, count
//	for each entry of the heap    fingerprint, count (0 if the entry is free), position and length of the item's name
//	the number of used bytes of the names
//	the names, and the gaps that expelled items have left
package topk

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// Type describes top-k lists.
var Type = sparse.NewType(sketch.TopK, format.Sketches, eval.TopKCategory, commands)

const (
	perItem = "O(D+K) for each item, where D is the depth."
	// A write returns the names of other items, so it needs the right to read.
	readsAndWrites = "RW access update"
)

var commands = []eval.Spec{
	sparse.Command("topk.reserve", "Creates a list of the most frequent items.", "2.0.0", eval.Constant, -3, sparse.Writes|eval.Fast,
		evalReserve, sparse.Integer("topk"), eval.Argument{
			Name: "params", Type: "block", Optional: true,
			Arguments: []eval.Argument{sparse.Integer("width"), sparse.Integer("depth"), {Name: "decay", Type: "double"}},
		}),
	sparse.WithKeyFlags(readsAndWrites, sparse.Command("topk.add", "Counts items, and returns those that they expel from a top-k list.", "2.0.0",
		perItem, -3, sparse.Writes, opening(evalAdd), sparse.ItemsArg)),
	sparse.WithKeyFlags(readsAndWrites, sparse.Command("topk.incrby", "Counts items several times, and returns those that they expel.", "2.0.0",
		perItem, -4, sparse.Writes, opening(evalIncrBy), sparse.IncrementsArg)),
	sparse.Command("topk.query", "Tells for each item whether it is in a top-k list.", "2.0.0", "O(K) for each item.", -3, eval.ReadOnly,
		opening(evalQuery), sparse.ItemsArg),
	sparse.Command("topk.count", "Estimates the counts of items.", "2.0.0", "O(D) for each item, where D is the depth.", -3, eval.ReadOnly,
		opening(evalCount), sparse.ItemsArg),
	sparse.Command("topk.list", "Returns the items of a top-k list, the most frequent first.", "2.0.0", "O(K*log(K))", -2, eval.ReadOnly,
		opening(evalList), eval.Optional(eval.Word("WITHCOUNT"))),
	sparse.Command("topk.info", "Describes a top-k list.", "2.0.0", eval.Constant, 2, sparse.Reads, opening(evalInfo)),
}
