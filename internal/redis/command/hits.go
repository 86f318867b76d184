package command

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
)

// HitCounter is a View of a write that counts hits and misses. No reply and no change depends on it.
type HitCounter interface {
	// CountHits tells which lookups count from now on: all, or only the first one of each source.
	CountHits(s *eval.Spec, all bool, sources [][]byte)
}

// evaluate evaluates a command with valid arguments. Every lookup of a read counts as a hit or a miss, and of a write those of its sources.
func evaluate(v eval.View, s *eval.Spec, args [][]byte, out []byte) []byte {
	c, counts := v.(HitCounter)
	switch {
	case !counts:
		return evaluateRecorded(v, s, args, out)
	case s.Sources != nil:
		c.CountHits(s, false, s.Sources(s, args))
	case !s.IsWrite() && s.Flags&(eval.Internal|eval.Nested) == 0 && !s.IsScript():
		c.CountHits(s, true, nil)
	default:
		return evaluateRecorded(v, s, args, out)
	}
	out = evaluateRecorded(v, s, args, out)
	c.CountHits(s, false, nil)
	return out
}

// Redis counts the keys that a write opens only for reading, and a few more.
func init() {
	set := func(names string, sources func(s *eval.Spec, args [][]byte) [][]byte) {
		for name := range strings.FieldsSeq(names) {
			Find([]byte(name)).Sources = sources
		}
	}
	firstIf := func(reads func(options [][]byte) bool) func(*eval.Spec, [][]byte) [][]byte {
		return func(_ *eval.Spec, args [][]byte) [][]byte {
			if reads(args[2:]) {
				return args[1:2]
			}
			return nil
		}
	}
	set("getex getdel getset copy sort georadius georadiusbymember xack xackdel xclaim xautoclaim", firstIf(func([][]byte) bool { return true }))
	set("set", firstIf(func(options [][]byte) bool { return hasWord(options[1:], "get") }))
	set("delex", firstIf(func(options [][]byte) bool { return len(options) > 0 }))
	set("bitfield", firstIf(func(options [][]byte) bool { return !hasWord(options, "set") && !hasWord(options, "incrby") }))
	set("pfmerge xreadgroup", (*eval.Spec).Keys)
	set("sinterstore sunionstore sdiffstore zinterstore zunionstore zdiffstore zrangestore geosearchstore bitop", func(s *eval.Spec, args [][]byte) [][]byte {
		keys := s.Keys(args)
		return keys[min(1, len(keys)):]
	})
}

func hasWord(args [][]byte, word string) bool {
	return slices.ContainsFunc(args, func(arg []byte) bool { return eval.EqualFold(arg, word) })
}
