package txn

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// Divisible reports whether commands can be divided into commands on single keys, of which none needs the data of another one. Redis never
// rolls a transaction back, so this also holds for a MULTI of such commands, unless it has watched keys.
func Divisible(commands []request.Command) bool {
	for i := range commands {
		if !divisible(&commands[i]) {
			return false
		}
	}
	return len(commands) > 0
}

func divisible(c *request.Command) bool {
	s := c.Spec
	switch {
	case s == nil || c.Attempt != 0 || !s.CheckArity(len(c.Args)): // only tablet 0 knows the attempts of a batch
		return false
	case s.Flags&eval.Nested != 0:
		t, _ := c.Transaction() // a damaged one is empty
		return len(t.Watched) == 0 && Divisible(t.Commands) && !readsTimeOfSeveralKeys(c, t)
	case s.Eval == nil || s.Route != eval.ToData || s.Flags&(eval.Internal|eval.Admin|eval.NeedsReplica|eval.PubSub) != 0:
		return false
	case s.Derived || s.IsScript() || s.Target != nil || s.Destination != nil:
		return false
	}
	first, last, _ := s.KeyRange(c.Args)
	return first == last || s.Split != eval.None
}

// readsTimeOfSeveralKeys reports whether a transaction has several keys and a read such as PTTL. It might be evaluated at Share.Time, which
// may lie before the write that has set the TTL.
func readsTimeOfSeveralKeys(exec *request.Command, t *eval.Transaction) bool {
	return slices.ContainsFunc(t.Commands, func(c request.Command) bool { return c.Spec.Flags&eval.UsesTime != 0 }) && SpansKeys(exec)
}

// SpansKeys reports whether a command or a transaction has different keys.
func SpansKeys(c *request.Command) bool {
	firstDatabase, first := -1, []byte(nil)
	return !c.EachKey(func(database uint8, key []byte) bool {
		if firstDatabase < 0 {
			firstDatabase, first = int(database), key
		}
		return int(database) == firstDatabase && bytes.Equal(key, first)
	})
}
