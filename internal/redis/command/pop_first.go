package command

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errKeyCount  = "ERR numkeys should be greater than 0"
	errPopCount  = "ERR count should be greater than 0"
	errLimitSign = "ERR LIMIT can't be negative"
)

// popFirst holds the arguments of LMPOP and ZMPOP, which remove elements from the first collection that has any.
type popFirst struct {
	keys [][]byte
	// far is set for the second of the two ends: RIGHT or MAX.
	far   bool
	count int
}

// parse parses the arguments from the number of keys on. near and far are the words for the two ends.
func (p *popFirst) parse(words [][]byte, near, far string) (problem string) {
	n, ok := resp.ParseInt(words[0])
	if !ok || n < 1 {
		return errKeyCount
	}
	if n >= int64(len(words)-1) {
		return errSyntax
	}
	p.keys, words = words[1:n+1], words[n+1:]
	p.far = equalFold(words[0], far)
	if !p.far && !equalFold(words[0], near) {
		return errSyntax
	}
	p.count = 1
	switch words = words[1:]; {
	case len(words) == 0:
		return ""
	case len(words) == 1 || !equalFold(words[0], "count"):
		return errSyntax
	}
	n, ok = resp.ParseInt(words[1])
	switch {
	case !ok || n < 1:
		return errPopCount
	case len(words) > 2:
		return errSyntax
	}
	p.count = int(min(n, maxCount))
	return ""
}

func evalLMPop(v View, args [][]byte, out []byte) []byte {
	var p popFirst
	if problem := p.parse(args[1:], "left", "right"); problem != "" {
		return resp.AppendError(out, problem)
	}
	for _, key := range p.keys {
		l, ok := collection.OpenList(v, key)
		if !ok {
			return resp.AppendError(out, errWrongType)
		}
		if l.Len() == 0 {
			continue
		}
		undo, c := v.Savepoint(), collect(resp.AppendBulk(resp.AppendArray(out, 2), key))
		take(&l, !p.far, p.count, c.bulk)
		l.Save()
		notifyRemoval(v, ListEvent, popEvent(!p.far), key, l.Len())
		return c.endRemoved(undo, len(out))
	}
	return appendNone(v, out)
}

func evalZMPop(v View, args [][]byte, out []byte) []byte {
	var p popFirst
	if problem := p.parse(args[1:], "min", "max"); problem != "" {
		return resp.AppendError(out, problem)
	}
	for _, key := range p.keys {
		z, ok := collection.OpenSortedSet(v, key)
		if !ok {
			return resp.AppendError(out, errWrongType)
		}
		if z.Len() == 0 {
			continue
		}
		undo, c := v.Savepoint(), collect(resp.AppendBulk(resp.AppendArray(out, 2), key))
		takeScored(&z, p.far, p.count, func(member []byte, score float64) bool { return c.scored(member, score, true, true) })
		z.Save()
		notifyRemoval(v, SortedSetEvent, popScoredEvent(p.far), key, z.Len())
		return c.endRemoved(undo, len(out))
	}
	return appendNone(v, out)
}
