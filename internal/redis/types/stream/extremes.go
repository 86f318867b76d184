package stream

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
)

// Some commands on streams take - and + in place of an ID.

// extremeID returns the lowest ID for -, and the highest one for +.
func extremeID(b []byte) (id collection.StreamID, ok bool) {
	if string(b) == "+" {
		return collection.LastStreamID, true
	}
	return collection.StreamID{}, string(b) == "-"
}

// setsExtremeID reports whether XGROUP SETID has - or + as its ID.
func setsExtremeID(args [][]byte) bool {
	_, ok := extremeID(args[4])
	return ok
}

// readsLastEntry reports whether XREAD has + among its IDs, which asks for the last entry of a stream.
func readsLastEntry(args [][]byte) bool {
	o, _ := parseStreamRead(eval.NewestSyntax, args)
	return slices.ContainsFunc(o.ids, func(id []byte) bool { return string(id) == "+" })
}

// beforeLastEntry returns the ID after which XREAD finds the last entry of a stream, or its next one if it has none.
func beforeLastEntry(x *collection.Stream) collection.StreamID {
	before := x.Last
	x.RangeDown(collection.StreamID{}, x.Last, func(id collection.StreamID, _ collection.Fields) bool {
		before, _ = id.Previous() // no entry has the ID 0-0
		return false
	})
	return before
}
