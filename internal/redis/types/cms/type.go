// Package cms is the type of count-min sketches, with the commands CMS.* of Redis 8 (Cormode and Muthukrishnan, "An Improved Data
// Stream Summary: The Count-Min Sketch and its Applications", 2005).
//
// An item has a counter in each row, which it shares with other items. The least of them is its estimate, which is never too low. The
// probability that it is too high by more than 2/width of all increments is halved by each row.
//
// # Formats
//
// Package sparse stores the rows, one after the other. A counter has 4 bytes, little endian. It stops at its highest value.
package cms

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// Type describes count-min sketches.
var Type = sparse.NewType(sketch.CountMin, format.Sketches, eval.CountMinCategory, commands)

const perItem = "O(D) for each item, where D is the depth."

var commands = []eval.Spec{
	sparse.Command("cms.initbydim", "Creates a count-min sketch with a width and a depth.", "2.0.0", eval.Constant, 4, sparse.Writes|eval.Fast,
		evalInitByDim, sparse.Integer("width"), sparse.Integer("depth")),
	sparse.Command("cms.initbyprob", "Creates a count-min sketch that exceeds an error only with some probability.", "2.0.0", eval.Constant, 4,
		sparse.Writes|eval.Fast, evalInitByProb, eval.Argument{Name: "error", Type: "double"}, eval.Argument{Name: "probability", Type: "double"}),
	sparse.WithKeyFlags("RW access update", sparse.Command("cms.incrby", "Increases the counts of items in a count-min sketch.", "2.0.0",
		perItem, -4, sparse.Writes, opening(evalIncrBy), sparse.IncrementsArg)),
	sparse.Command("cms.query", "Estimates the counts of items in a count-min sketch.", "2.0.0", perItem, -3, eval.ReadOnly,
		opening(evalQuery), sparse.ItemsArg),
	sparse.Command("cms.info", "Describes a count-min sketch.", "2.0.0", eval.Constant, 2, sparse.Reads, opening(evalInfo)),
	{
		Name: "cms.merge", Summary: "Replaces the counts of a count-min sketch by the sum of others.", Since: "2.0.0",
		Complexity: "O(N) where N is the size of all sources.",
		Arity:      -4, Flags: sparse.Writes | eval.MovableKeys, First: 3, Step: 1, Count: 2, KeyFlags: "RO access",
		Target: &eval.Target{Position: 1}, OtherKeyFlags: "RW update",
		Arguments: []eval.Argument{
			{Name: "destination", Type: "key"},
			eval.KeyCountArg, eval.OtherKeys,
			{Name: "weight", Type: "integer", Token: "WEIGHTS", Optional: true, Multiple: true},
		},
		Scope: eval.SeveralRecords, Eval: opening(evalMerge),
	},
}
