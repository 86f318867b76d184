package command

import (
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/types/bf"
	"github.com/quorddb/quord/internal/redis/types/cf"
	"github.com/quorddb/quord/internal/redis/types/cms"
	"github.com/quorddb/quord/internal/redis/types/hash"
	"github.com/quorddb/quord/internal/redis/types/json"
	"github.com/quorddb/quord/internal/redis/types/list"
	"github.com/quorddb/quord/internal/redis/types/set"
	"github.com/quorddb/quord/internal/redis/types/str"
	"github.com/quorddb/quord/internal/redis/types/stream"
	"github.com/quorddb/quord/internal/redis/types/topk"
	"github.com/quorddb/quord/internal/redis/types/zset"
)

// types lists the types of values.
var types = []*eval.Type{
	&str.Type, &hash.Type, &list.Type, &set.Type, &zset.Type, &stream.Type, &json.Type, &bf.Type, &cf.Type, &cms.Type, &topk.Type,
}

// typeOf finds a type by its kind.
var typeOf = indexTypes(types)

func indexTypes(list []*eval.Type) (byKind [math.MaxUint8 + 1]*eval.Type) {
	for _, t := range list {
		if byKind[t.Kind] != nil {
			panic("command: the types " + t.Name + " and " + byKind[t.Kind].Name + " have the same kind")
		}
		byKind[t.Kind] = t
	}
	return byKind
}

// findType returns the first type that passes a test, or nil.
func findType(test func(t *eval.Type) bool) *eval.Type {
	if i := slices.IndexFunc(types, test); i >= 0 {
		return types[i]
	}
	return nil
}

func sectionsOf(list []*eval.Type) (sections []eval.Section) {
	for _, t := range list {
		sections = append(sections, t.Sections...)
	}
	return sections
}

// EndsWaits reports whether a change of a key of some kind may end the wait of a blocking command. grown is set if the key is new or has
// more elements.
func EndsWaits(kind record.Kind, grown bool) bool {
	t := typeOf[kind]
	return t != nil && (t.Wakes == eval.OnChange || t.Wakes == eval.OnGrowth && grown)
}

// Substitute puts a type in the place of that with the same kind, and adds its commands, until undo is called. It is for the test
// that no other code knows how a type stores its values. No other goroutine may use the package meanwhile.
func Substitute(t *eval.Type) (undo func()) {
	oldTypes, oldCommands, oldPublic := types, commands, public
	types = slices.Clone(types)
	types[slices.Index(types, typeOf[t.Kind])] = t
	sections := slices.Concat(table, t.Sections)
	typeOf, commands, public = indexTypes(types), index(sections), listPublic(sections)
	return func() { types, typeOf, commands, public = oldTypes, indexTypes(oldTypes), oldCommands, oldPublic }
}

// Types returns the types of values. The slice must not be modified.
func Types() []*eval.Type { return types }

// TypeOf returns the type of the values of a kind.
func TypeOf(kind record.Kind) *eval.Type { return typeOf[kind] }
