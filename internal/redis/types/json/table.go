package json

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
)

// Complexities that several commands have.
const (
	perMatch = "O(N) where N is the number of values that the path visits."
	perByte  = "O(N+M) where N is the number of values that the path visits, and M the size of the values read or written."
)

// Arguments that several commands have.
var (
	pathArg     = eval.Argument{Name: "path", Type: "string"}
	rootArg     = eval.Optional(pathArg)
	valuesArg   = eval.Argument{Name: "value", Type: "string", Multiple: true}
	indexArg    = eval.Argument{Name: "index", Type: "integer"}
	numberArg   = eval.Argument{Name: "number", Type: "double"}
	inputArg    = eval.After("FORMAT", eval.Choice("format", eval.Word("STRING"), eval.Word("JSON")))
	triplesArg  = eval.Argument{Name: "triplet", Type: "block", Multiple: true, Arguments: []eval.Argument{eval.KeyArg, pathArg, eval.ValueArg}}
	popPlaceArg = eval.Argument{Name: "path-index", Type: "block", Optional: true, Arguments: []eval.Argument{pathArg, eval.Optional(indexArg)}}
)

func textArg(token, name string) eval.Argument {
	return eval.Argument{Name: name, Type: "string", Token: token, Optional: true}
}

func formArg(text string) eval.Argument {
	return eval.After("FORMAT", eval.Choice("format", eval.Word(text), eval.Word("EXPAND1"), eval.Word("EXPAND")))
}

// The flags of the commands.
const (
	reads   = eval.ReadOnly
	changes = eval.Write
	adds    = eval.Write | eval.DenyOOM
)

// command returns the entry for a command on the document at its first argument. arguments are those after the key.
func command(name string, arity int, flags eval.Flags, h handler, summary, complexity string, arguments ...eval.Argument) eval.Spec {
	keyFlags := "RW access update"
	if flags == reads {
		keyFlags = "RO access"
	}
	return eval.Spec{
		Name: name, Summary: summary, Since: "8.0.0", Complexity: complexity, Format: format.JSON.Since,
		Arity: arity, Flags: flags, First: 1, Last: 1, Step: 1, KeyFlags: keyFlags,
		Arguments: append([]eval.Argument{eval.KeyArg}, arguments...), Scope: eval.OneRecord, Eval: h.eval,
	}
}

var commands = []eval.Spec{
	command("json.get", -2, reads, get, "Returns the values at some paths as JSON.", perByte,
		textArg("INDENT", "indent"), textArg("NEWLINE", "newline"), textArg("SPACE", "space"), formArg("STRING"),
		eval.Argument{Name: "path", Type: "string", Optional: true, Multiple: true}),
	command("json.set", -4, adds, set, "Stores a document, replaces the values at a path, or adds a member.", perByte,
		pathArg, eval.ValueArg, eval.Choice("condition", eval.Word("NX"), eval.Word("XX")),
		eval.After("FPHA", eval.Choice("precision", eval.Word("BF16"), eval.Word("FP16"), eval.Word("FP32"), eval.Word("FP64"))), inputArg),
	command("json.merge", -4, adds, merge, "Applies a merge patch (RFC 7396) to the values at a path.", perByte, pathArg, eval.ValueArg, inputArg),
	command("json.del", -2, changes, del, "Removes the values at a path, and the key with the last of them.", perByte, rootArg),
	command("json.forget", -2, changes, del, "Another name for JSON.DEL.", perByte, rootArg),
	command("json.clear", -2, changes, clearValues, "Empties the arrays and objects at a path, and sets the numbers to 0.", perByte, rootArg),
	command("json.type", -2, reads, typeOf, "Returns the types of the values at a path.", perMatch, rootArg),
	command("json.resp", -2, reads, asRESP.run, "Returns the values at a path as nested arrays.", perByte, rootArg),
	command("json.toggle", 3, changes, toggle, "Negates the truth values at a path.", perMatch, pathArg),
	command("json.numincrby", 4, changes, addition.run, "Adds to the numbers at a path.", perMatch, pathArg, numberArg),
	command("json.nummultby", 4, changes, multiplication.run, "Multiplies the numbers at a path.", perMatch, pathArg, numberArg),
	command("json.numpowby", 4, changes, exponentiation.run, "Raises the numbers at a path to a power.", perMatch, pathArg, numberArg),
	command("json.strappend", -3, adds, strAppend, "Adds to the end of the strings at a path.", perByte, rootArg, eval.ValueArg),
	command("json.strlen", -2, reads, strLen.run, "Returns the lengths of the strings at a path, in bytes.", perMatch, rootArg),
	command("json.arrappend", -3, adds, arrAppend, "Adds elements to the end of the arrays at a path.", perByte, pathArg, valuesArg),
	command("json.arrinsert", -5, adds, arrInsert, "Inserts elements into the arrays at a path.", perByte, pathArg, indexArg, valuesArg),
	command("json.arrpop", -2, changes, arrPop, "Removes and returns an element of each array at a path.", perByte, formArg("STRINGS"), popPlaceArg),
	command("json.arrtrim", 5, changes, arrTrim, "Keeps a range of each array at a path.", perByte, pathArg, eval.StartArg, eval.StopArg),
	command("json.arrindex", -4, reads, arrIndex, "Finds a value in the arrays at a path.", perByte,
		pathArg, eval.ValueArg, eval.Optional(eval.StartArg), eval.Optional(eval.StopArg)),
	command("json.arrlen", -2, reads, arrLen.run, "Returns the lengths of the arrays at a path.", perMatch, rootArg),
	command("json.objkeys", -2, reads, objKeys.run, "Returns the names in the objects at a path.", perByte, rootArg),
	command("json.objlen", -2, reads, objLen.run, "Returns the numbers of members of the objects at a path.", perMatch, rootArg),
	{
		Name: "json.mget", Summary: "Returns the values at a path in several documents.", Since: "8.0.0", Complexity: perByte, Format: format.JSON.Since,
		Arity: -3, Flags: reads, First: 1, Last: -2, Step: 1, KeyFlags: "RO access",
		Arguments: []eval.Argument{eval.KeysArg, pathArg}, Scope: eval.SeveralRecords, Eval: handler(mget).eval,
	},
	{
		Name: "json.mset", Summary: "Stores values at paths of several documents.", Since: "8.0.0", Complexity: perByte, Format: format.JSON.Since,
		Arity: -4, Flags: adds, First: 1, Last: -1, Step: 3, KeyFlags: "RW access update",
		Arguments: []eval.Argument{triplesArg}, Scope: eval.SeveralRecords, Eval: handler(mset).eval,
	},
	{
		Name: "json.debug", Summary: "Commands that examine documents.", Since: "8.0.0", Complexity: "Depends on the subcommand.", Format: format.JSON.Since,
		Arity: -2,
		Subcommands: []*eval.Spec{
			{
				Name: "memory", Summary: "Returns the sizes of the values at a path, as JSON.", Since: "8.0.0", Complexity: perMatch,
				Arity: -3, Flags: reads, First: 2, Last: 2, Step: 1, KeyFlags: "RO",
				Arguments: []eval.Argument{eval.KeyArg, rootArg}, Scope: eval.OneRecord, Eval: handler(memory).eval,
			},
			eval.HelpFor("8.0.0"),
		},
	},
}
