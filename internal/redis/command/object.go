package command

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// Redis keeps a string of up to shortString bytes and its header in one piece of memory.
	shortString = 44
	// Redis shares the objects of the integers from 0 to sharedIntegers-1, and gives them the reference count sharedCount.
	sharedIntegers = 10_000
	sharedCount    = 1<<31 - 1

	// Limits of the compact encodings in the default configuration of Redis.
	compactHash, compactSet, compactSortedSet = 512, 512, 128 // elements
	compactElement                            = 64            // bytes
)

// evalObjectEncoding returns the encoding that Redis 7.0 gives to such a value when it is new.
func evalObjectEncoding(v View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[2])
	if !found {
		return resp.AppendNull(out)
	}
	return resp.AppendBulk(out, encodingOf(v, args[2], &r))
}

func encodingOf(v View, key []byte, r *record.Record) string {
	switch r.Kind {
	case record.String:
		if longstring.HasPieces(r) {
			return "raw"
		}
		if _, ok := resp.ParseInt(r.Value); ok {
			return "int"
		}
		if len(r.Value) <= shortString {
			return "embstr"
		}
		return "raw"
	case record.List:
		return "quicklist"
	case record.Stream:
		return "stream"
	case record.Set:
		s, _ := openSet(v, key)
		compact := s.Len() <= compactSet
		if compact {
			s.Each(func(member, _ []byte) bool {
				_, compact = resp.ParseInt(member)
				return compact
			})
		}
		return choose(compact, "intset", "hashtable")
	case record.SortedSet:
		z, _ := collection.OpenSortedSet(v, key)
		compact := z.Len() <= compactSortedSet
		if compact {
			z.Ascend(collection.First, collection.Last, func(member []byte, _ float64) bool {
				compact = len(member) <= compactElement
				return compact
			})
		}
		return choose(compact, "listpack", "skiplist")
	}
	h, _ := collection.OpenHash(v, key)
	compact := h.Len() <= compactHash
	if compact {
		h.Each(func(field, value []byte, _ int64) bool {
			compact = max(len(field), len(value)) <= compactElement
			return compact
		})
	}
	return choose(compact, "listpack", "hashtable")
}

func choose(compact bool, name, other string) string {
	if compact {
		return name
	}
	return other
}

func evalObjectRefCount(v View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[2])
	if !found {
		return resp.AppendNull(out)
	}
	if n, ok := resp.ParseInt(r.Value); r.Kind == record.String && !longstring.HasPieces(&r) && ok && n >= 0 && n < sharedIntegers {
		return resp.AppendInt(out, sharedCount)
	}
	return resp.AppendInt(out, 1)
}

// evalMemoryUsage returns the bytes that each replica stores for a key.
func evalMemoryUsage(v View, args [][]byte, out []byte) []byte {
	for words := args[3:]; len(words) > 0; words = words[2:] {
		if len(words) < 2 || !equalFold(words[0], "samples") {
			return resp.AppendError(out, errSyntax)
		}
		if n, ok := resp.ParseInt(words[1]); !ok {
			return resp.AppendError(out, errNotInteger)
		} else if n < 0 {
			return resp.AppendError(out, errSyntax)
		}
	}
	r, found := v.Get(args[2])
	if !found {
		return resp.AppendNull(out)
	}
	return resp.AppendInt(out, int64(len(record.AppendKey(nil, 0, 0, args[2]))+r.Size())+collection.ElementBytes(&r))
}
