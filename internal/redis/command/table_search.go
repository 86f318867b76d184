package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
)

// searchModule is the module that has these commands in Redis.
var searchModule = &eval.Module{Name: searchGroup, Version: 21000, Rule: format.Search}

const (
	searchGroup = "search"
	perDocument = "O(N) where N is the number of documents in the index."
)

var (
	indexArg   = eval.Argument{Name: "index", Type: "string"}
	aliasArg   = eval.Argument{Name: "alias", Type: "string"}
	queryArg   = eval.Argument{Name: "query", Type: "string"}
	cursorArg  = eval.Argument{Name: "cursor", Type: "integer"}
	optionsArg = eval.Argument{Name: "option", Type: "string", Optional: true, Multiple: true}
	fieldsArg  = eval.Argument{Name: "field", Type: "string", Multiple: true}
)

// searchCommands are the commands FT.*. Their Since is a version of RediSearch.
var searchCommands = []eval.Spec{
	indexChange("ft.create", "Defines an index on the hashes or JSON documents with some prefixes.", -5, eval.DenyOOM,
		indexArg, optionsArg, eval.After("SCHEMA", fieldsArg)),
	indexChange("ft.alter", "Adds fields to an index.", -6, eval.DenyOOM, indexArg, eval.Word("SCHEMA"), eval.After("ADD", fieldsArg)),
	{
		Name: "ft.dropindex", Summary: "Removes an index, and with DD its documents.", Since: "2.0.0", Format: format.Search.Since,
		Complexity: "O(N) where N is the number of tablets, or with DD that of the keys in database 0.",
		Arity:      -2, Flags: eval.Write | eval.NoScript, Where: eval.Cluster, Inside: changeIndexes("ft.dropindex"), Databases: firstDatabase,
		Categories: eval.DangerousCategory, Arguments: []eval.Argument{indexArg, eval.Optional(eval.Word("DD"))},
	},
	indexChange("ft.aliasadd", "Gives an index another name.", 3, eval.DenyOOM, aliasArg, indexArg),
	indexChange("ft.aliasupdate", "Lets an alias name an index, whether it has existed or not.", 3, eval.DenyOOM, aliasArg, indexArg),
	indexChange("ft.aliasdel", "Removes an alias.", 2, 0, aliasArg),
	indexRead("ft.search", "Returns the documents that match a query.", -3, indexArg, queryArg, optionsArg),
	indexRead("ft.aggregate", "Groups, calculates and sorts over the documents that match a query.", -3, indexArg, queryArg, optionsArg),
	indexRead("ft.info", "Describes an index, and counts its documents.", 2, indexArg),
	{
		Name: "ft.tagvals", Summary: "Returns the different tags of a field.", Since: "1.0.0", Complexity: perDocument, Arity: 3,
		Flags: eval.ReadOnly | eval.NoScript, Where: eval.Cluster, Format: format.TagValues.Since, Databases: firstDatabase,
		Arguments: []eval.Argument{indexArg, {Name: "field", Type: "string"}},
	},
	{
		Name: "ft.hybrid", Summary: "Ranks documents by both their words and their vectors.", Since: "8.4.0", Complexity: perDocument, Arity: -7,
		Flags: eval.ReadOnly | eval.NoScript, Where: eval.Cluster, Format: format.Search6.Since, Databases: firstDatabase,
		Arguments: []eval.Argument{
			indexArg, eval.After("SEARCH", queryArg), eval.After("VSIM", eval.Argument{Name: "field", Type: "string"}),
			{Name: "vector", Type: "string"},
			optionsArg,
		},
	},
	{
		Name: "ft.aliaslist", Summary: "Returns the aliases of an index.", Since: "8.10.0", Complexity: "O(N) where N is the number of aliases.",
		Arity: 2, Flags: eval.ReadOnly | eval.NoScript, Where: eval.Cluster, Inside: evalAliasList,
		Format: format.Search6.Since, Databases: firstDatabase, Arguments: []eval.Argument{indexArg},
	},
	{
		Name: "ft._list", Summary: "Returns the names of all indexes.", Since: "2.0.0", Complexity: "O(N) where N is the number of indexes.",
		Arity: 1, Flags: eval.ReadOnly | eval.NoScript, Where: eval.Cluster, Inside: describeIndexes(AppendIndexNames),
		Format: format.Search.Since, Databases: firstDatabase,
	},
	{
		Name: "ft.cursor", Summary: "Commands about the cursors of FT.AGGREGATE.", Since: "1.1.0", Complexity: "Depends on the subcommand.",
		Arity: -2, Format: format.Search.Since,
		Subcommands: []*eval.Spec{
			{
				Name: "read", Summary: "Returns the next rows of a cursor.", Since: "1.1.0", Complexity: "O(N) where N is the number of rows.",
				Arity: -4, Flags: eval.ReadOnly | eval.NoScript, Where: eval.Cluster, Databases: firstDatabase,
				Arguments: []eval.Argument{indexArg, cursorArg, eval.Optional(eval.After("COUNT", eval.Argument{Name: "count", Type: "integer"}))},
			},
			{
				Name: "del", Summary: "Removes a cursor.", Since: "1.1.0", Complexity: eval.Constant,
				Arity: 4, Flags: eval.ReadOnly | eval.NoScript, Where: eval.Cluster, Databases: firstDatabase,
				Arguments: []eval.Argument{indexArg, cursorArg},
			},
		},
	},
}

// ownSearchCommands are the search commands that Redis lacks.
var ownSearchCommands = []eval.Spec{
	{
		Name: "quord.indexes", Summary: "Returns the commands that define all indexes and their aliases.", Since: "0.1.0",
		Complexity: "O(N) where N is the size of the definitions.", Arity: 1, Flags: eval.ReadOnly | eval.NoScript, Where: eval.Cluster,
		Inside: describeIndexes(AppendIndexCommands), Format: format.Search.Since, Databases: firstDatabase,
	},
}

// internalSearchCommands are the requests of a session to tablets.
var internalSearchCommands = []eval.Spec{
	{
		Name: "_index", Summary: "Changes the definitions of the indexes.", Since: "0.1.0", Complexity: perTablet, Format: format.Search.Since,
		Arity: -3, Flags: eval.Write | eval.Internal, Where: eval.Tablet, Scope: eval.OneRecord,
		OptionFormat: func(args [][]byte) format.Number { return formatOfChange(args[1:]) },
	},
	{
		Name: "_dropindexes", Summary: "Removes all indexes.", Since: "0.1.0", Complexity: perTablet, Format: format.Search.Since,
		Arity: 1, Flags: eval.Write | eval.Internal, Scope: eval.OneRecord, Eval: evalDropIndexes,
	},
	{
		Name: "_adoptindexes", Summary: "Gives all tablets the same definitions again.", Since: "0.1.0", Complexity: perTablet, Format: format.Search.Since,
		Arity: 4, Flags: eval.Write | eval.Internal, Scope: eval.OneRecord, Eval: evalAdoptIndexes,
	},
	{
		Name: "_indexes", Summary: "Returns the definitions of the indexes.", Since: "0.1.0", Complexity: eval.Constant, Format: format.Search.Since,
		Arity: 1, Flags: eval.ReadOnly | eval.Internal, Scope: eval.OneRecord, Eval: evalIndexes,
	},
	{
		Name: "_search", Summary: "Answers a question about the tablet's part of an index.", Since: "0.1.0", Complexity: perDocument, Format: format.Search.Since,
		Arity: -4, Flags: eval.ReadOnly | eval.Internal, Scope: eval.SeveralRecords, Route: eval.ToIndexes, Eval: evalSearch,
	},
	{
		Name: "_holdmoves", Summary: "Keeps keys from moving during a search, or lets them go on.", Since: "0.1.0", Complexity: eval.Constant, Format: format.Search.Since,
		Arity: 3, Flags: eval.ReadOnly | eval.Internal, Scope: eval.OneRecord, Route: eval.ToMoves, Eval: evalHoldMoves,
	},
}

func indexChange(name, summary string, arity int, flags eval.Flags, arguments ...eval.Argument) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "1.0.0", Complexity: perTablet, Arity: arity, Arguments: arguments, Format: format.Search.Since,
		Flags: flags | eval.Write | eval.NoScript, Where: eval.Cluster, Inside: changeIndexes(name), Databases: firstDatabase,
		OptionFormat: formatOfChange,
	}
}

func indexRead(name, summary string, arity int, arguments ...eval.Argument) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "1.0.0", Complexity: perDocument, Arity: arity, Arguments: arguments, Format: format.Search.Since,
		Flags: eval.ReadOnly | eval.NoScript, Where: eval.Cluster, Databases: firstDatabase,
	}
}

// firstDatabase is the Databases of a command on indexes. They hold the keys of database 0, whichever the client has selected.
func firstDatabase(args [][]byte) []acl.Database { return []acl.Database{{Name: args[0]}} }
