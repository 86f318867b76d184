package command

import (
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	indexes "github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// The definitions of the indexes travel like the libraries of functions: every tablet has all of them, and one batch changes all tablets.
// View.Libraries holds the encoded catalog.Catalog under "x".
var catalogKey = []byte{'x'}

// EncodedIndexes returns the encoded catalog of a tablet.
func EncodedIndexes(v eval.View) []byte {
	if b, ok := v.Libraries().Get(catalogKey); ok {
		return b
	}
	return indexes.Empty.Append(nil)
}

// catalogWork is the work of decoding a byte of a catalog, and catalogMemory the memory that it takes then. Both are part of the format.
const catalogWork, catalogMemory = 16, 6

// Indexes returns the catalog of a tablet.
func Indexes(v eval.View) *indexes.Catalog {
	b := EncodedIndexes(v)
	v.Spend(catalogWork * len(b))
	v.Hold(catalogMemory * len(b))
	defer v.Hold(-catalogMemory * len(b))
	c, err := indexes.Decode(b)
	if err != nil {
		panic(err) // its checksum was right
	}
	return c
}

func setIndexes(v eval.View, c *indexes.Catalog) { v.Libraries().Put(catalogKey, c.Append(nil)) }

// changeIndexes returns the evaluation of a command that catalog.Catalog.Change knows.
func changeIndexes(name string) eval.Func {
	return func(v eval.View, args [][]byte, out []byte) []byte {
		if name == "ft.create" && v.Selected() != 0 {
			return resp.AppendError(out, "Cannot create index on db != 0")
		}
		words, size := make([]string, 0, min(len(args), indexes.MaxBytes)), 0
		for _, arg := range args[1:] {
			if size += 1 + len(arg); size > indexes.MaxBytes {
				return resp.AppendError(out, "ERR a definition may take "+strconv.Itoa(indexes.MaxBytes)+" bytes")
			}
			words = append(words, string(arg))
		}
		v.Spend(catalogWork * size)
		next, err := Indexes(v).ChangeIn(v.Format(), name, words)
		if err != nil {
			return resp.AppendError(out, err.Error())
		}
		setIndexes(v, next)
		return resp.AppendOK(out)
	}
}

// formatOfChange is the OptionFormat of the commands that change the catalog.
func formatOfChange(args [][]byte) format.Number {
	if !eval.EqualFold(args[0], "ft.create") {
		return format.Oldest
	}
	var words []string
	size := 0
	for _, arg := range args[2:] {
		if size += len(arg) + 1; size > schema.MaxSize { // every format refuses it
			return format.Oldest
		}
		words = append(words, string(arg))
	}
	return schema.Needs(words)
}

// evalIndex implements _index with the words of a client's command that changes the catalog.
func evalIndex(v eval.View, args [][]byte, out []byte) []byte {
	s := Lookup(args[1])
	if s == nil || s.Categories&eval.SearchCategory == 0 || !s.IsWrite() || !s.CheckArity(len(args)-1) {
		return appendUnknown(out, args)
	}
	return s.Inside(v, args[1:], out)
}

// The table refers to evalIndex, which refers to the table.
func init() { Find([]byte("_index")).Eval = evalIndex }

// dropIndexes drops all indexes after a flush of database 0. The flush of one tablet among several does not, because all tablets must
// agree.
func dropIndexes(v eval.View) {
	if !v.Format().Has(format.Search) || !v.HoldsAll() {
		return
	}
	if c := Indexes(v); len(c.Indexes) > 0 {
		setIndexes(v, c.Then(indexes.Empty))
	}
}

// evalDropIndexes implements _dropindexes.
func evalDropIndexes(v eval.View, _ [][]byte, out []byte) []byte {
	dropIndexes(v)
	return resp.AppendOK(out)
}

// evalAdoptIndexes implements _adoptindexes version digest catalog. It gives a catalog to all tablets, unless that of tablet 0 no longer
// has the version and the digest: then another change has made all tablets agree.
func evalAdoptIndexes(v eval.View, args [][]byte, out []byte) []byte {
	if len(args[3]) > 2*indexes.MaxBytes {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	newest, err := indexes.Decode(args[3])
	if err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	if own := Indexes(v); strconv.FormatUint(own.Version, 10) == string(args[1]) && strconv.FormatUint(own.Digest, 10) == string(args[2]) {
		setIndexes(v, own.Then(newest))
	}
	return resp.AppendOK(out)
}

// evalIndexes implements _indexes, which returns the encoded catalog.
func evalIndexes(v eval.View, _ [][]byte, out []byte) []byte {
	return resp.AppendBulk(out, EncodedIndexes(v))
}

// AppendIndexNames appends the reply to FT._LIST.
func AppendIndexNames(out []byte, c *indexes.Catalog) []byte {
	out = resp.AppendSet(out, len(c.Indexes))
	for _, d := range c.Indexes {
		out = resp.AppendBulk(out, d.Name)
	}
	return out
}

// AppendAliases appends the reply to FT.ALIASLIST. As in Redis, an alias cannot name the index.
func AppendAliases(out []byte, c *indexes.Catalog, index string) []byte {
	if _, err := c.Concerned("ft.aliaslist", []string{index}); err != nil {
		return resp.AppendError(out, err.Error())
	}
	aliases := c.AliasesOf(index)
	out = resp.AppendSet(out, len(aliases))
	for _, alias := range aliases {
		out = resp.AppendBulk(out, alias)
	}
	return out
}

func evalAliasList(v eval.View, args [][]byte, out []byte) []byte {
	return AppendAliases(out, Indexes(v), string(args[1]))
}

// AppendIndexCommands appends the reply to QUORD.INDEXES.
func AppendIndexCommands(out []byte, c *indexes.Catalog) []byte {
	commands := indexes.Empty.Commands(c)
	out = resp.AppendArray(out, len(commands))
	for _, words := range commands {
		out = resp.AppendCommand(out, words...)
	}
	return out
}

// describeIndexes returns the evaluation of a command that describes the catalog.
func describeIndexes(reply func(out []byte, c *indexes.Catalog) []byte) eval.Func {
	return func(v eval.View, _ [][]byte, out []byte) []byte { return reply(out, Indexes(v)) }
}

// DropsDocuments reports whether a command is FT.DROPINDEX with DD. The session executes it, because the deletions need many entries.
func DropsDocuments(s *eval.Spec, args [][]byte) bool {
	return s.Name == "ft.dropindex" && len(args) == 3 && eval.EqualFold(args[2], "dd")
}

// Searcher is the View of a read that has the indexes of its replica.
type Searcher interface {
	// Search appends the answer to the arguments of _search.
	Search(args [][]byte, out []byte) []byte
}

// evalSearch implements _search (package exchange).
func evalSearch(v eval.View, args [][]byte, out []byte) []byte {
	if s, ok := v.(Searcher); ok {
		return s.Search(args, out)
	}
	return resp.AppendError(out, "ERR a search needs a request of its own")
}

// evalHoldMoves is evaluated to confirm the leader, which replaces the reply (package coordinator).
func evalHoldMoves(_ eval.View, _ [][]byte, out []byte) []byte { return resp.AppendNull(out) }
