package bf

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

const (
	perItem  = "O(K+L) for each item, where K is the number of hashes and L that of the layers."
	perLayer = "O(L) where L is the number of layers."
)

var (
	capacityArg   = eval.Argument{Name: "capacity", Type: "integer"}
	rateArg       = eval.Argument{Name: "error_rate", Type: "double"}
	expansionArg  = eval.Argument{Name: "expansion", Type: "integer", Token: "EXPANSION", Optional: true}
	nonScalingArg = eval.Optional(eval.Word("NONSCALING"))
)

var commands = []eval.Spec{
	sparse.Command("bf.reserve", "Creates a Bloom filter with a rate of false positives and a capacity.", "1.0.0", eval.Constant, -4, sparse.Writes|eval.Fast,
		evalReserve, rateArg, capacityArg, expansionArg, nonScalingArg),
	sparse.Command("bf.add", "Adds an item to a Bloom filter.", "1.0.0", perItem, 3, sparse.Writes, evalAdd, sparse.ItemArg),
	sparse.Command("bf.madd", "Adds items to a Bloom filter.", "1.0.0", perItem, -3, sparse.Writes, evalMAdd, sparse.ItemsArg),
	sparse.Command("bf.insert", "Adds items to a Bloom filter, with the options for a new one.", "1.0.0", perItem, -4, sparse.Writes, evalInsert,
		eval.Optional(eval.After("CAPACITY", capacityArg)), eval.Optional(eval.After("ERROR", rateArg)), expansionArg,
		eval.Optional(eval.Word("NOCREATE")), nonScalingArg, eval.Word("ITEMS"), sparse.ItemsArg),
	sparse.Command("bf.exists", "Tells whether a Bloom filter may have an item.", "1.0.0", perItem, 3, sparse.Reads, evalExists, sparse.ItemArg),
	sparse.Command("bf.mexists", "Tells for each item whether a Bloom filter may have it.", "1.0.0", perItem, -3, sparse.Reads, evalMExists, sparse.ItemsArg),
	sparse.Command("bf.card", "Returns the number of items that were added to a Bloom filter.", "2.4.4", perLayer, 2, sparse.Reads, evalCard),
	sparse.Command("bf.info", "Describes a Bloom filter.", "1.0.0", perLayer, -2, sparse.Reads, evalInfo,
		eval.Choice("single_value", eval.Word("CAPACITY"), eval.Word("SIZE"), eval.Word("FILTERS"), eval.Word("ITEMS"), eval.Word("EXPANSION"))),
	sparse.Command("bf.debug", "Describes the layers of a Bloom filter.", "1.0.0", perLayer, 2, sparse.Reads, evalDebug),
}
