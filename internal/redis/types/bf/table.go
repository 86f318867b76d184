package bf

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

const (
	perItem  = "O(K+L) for each item, where K is the number of hashes and L that of the layers."
	perLayer = "O(L) where L is the number of layers."
	perChunk = "O(N) where N is the size of the chunk."

	reads  = eval.ReadOnly | eval.Fast
	writes = eval.Write | eval.DenyOOM
)

var (
	itemArg       = eval.Argument{Name: "item", Type: "string"}
	itemsArg      = eval.Argument{Name: "item", Type: "string", Multiple: true}
	capacityArg   = eval.Argument{Name: "capacity", Type: "integer"}
	rateArg       = eval.Argument{Name: "error_rate", Type: "double"}
	expansionArg  = eval.Argument{Name: "expansion", Type: "integer", Token: "EXPANSION", Optional: true}
	nonScalingArg = eval.Optional(eval.Word("NONSCALING"))
	cursorArg     = eval.Argument{Name: "iterator", Type: "integer"}
)

// command returns the entry of a command on one filter. since is a version of Redis's module.
func command(name, summary, since, complexity string, arity int, flags eval.Flags, evaluate eval.Func, arguments ...eval.Argument) eval.Spec {
	keyFlags := "RO access"
	if flags&eval.Write != 0 {
		keyFlags = "RW insert"
	}
	return eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: complexity, Format: format.BloomFilters.Since,
		Arity: arity, Flags: flags, First: 1, Last: 1, Step: 1, KeyFlags: keyFlags,
		Arguments: append([]eval.Argument{eval.KeyArg}, arguments...), Scope: eval.OneRecord, Eval: evaluate,
	}
}

var commands = []eval.Spec{
	command("bf.reserve", "Creates a Bloom filter with a rate of false positives and a capacity.", "1.0.0", eval.Constant, -4, writes|eval.Fast,
		evalReserve, rateArg, capacityArg, expansionArg, nonScalingArg),
	command("bf.add", "Adds an item to a Bloom filter.", "1.0.0", perItem, 3, writes, evalAdd, itemArg),
	command("bf.madd", "Adds items to a Bloom filter.", "1.0.0", perItem, -3, writes, evalMAdd, itemsArg),
	command("bf.insert", "Adds items to a Bloom filter, with the options for a new one.", "1.0.0", perItem, -4, writes, evalInsert,
		eval.Optional(eval.After("CAPACITY", capacityArg)), eval.Optional(eval.After("ERROR", rateArg)), expansionArg,
		eval.Optional(eval.Word("NOCREATE")), nonScalingArg, eval.Word("ITEMS"), itemsArg),
	command("bf.exists", "Tells whether a Bloom filter may have an item.", "1.0.0", perItem, 3, reads, evalExists, itemArg),
	command("bf.mexists", "Tells for each item whether a Bloom filter may have it.", "1.0.0", perItem, -3, reads, evalMExists, itemsArg),
	command("bf.card", "Returns the number of items that were added to a Bloom filter.", "2.4.4", perLayer, 2, reads, evalCard),
	command("bf.info", "Describes a Bloom filter.", "1.0.0", perLayer, -2, reads, evalInfo,
		eval.Choice("single_value", eval.Word("CAPACITY"), eval.Word("SIZE"), eval.Word("FILTERS"), eval.Word("ITEMS"), eval.Word("EXPANSION"))),
	command("bf.debug", "Describes the layers of a Bloom filter.", "1.0.0", perLayer, 2, reads, evalDebug),
	command("bf.scandump", "Returns the header or the next chunk of a Bloom filter.", "1.0.0", perChunk, 3, reads, evalScanDump, cursorArg),
	command("bf.loadchunk", "Stores a reply of BF.SCANDUMP.", "1.0.0", perChunk, 4, writes, evalLoadChunk,
		cursorArg, eval.Argument{Name: "data", Type: "string"}),
}
