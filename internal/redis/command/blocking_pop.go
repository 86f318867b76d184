package command

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/resp"
)

func keysBeforeLast(args [][]byte) [][]byte { return args[1 : len(args)-1] }

func firstKey(args [][]byte) [][]byte { return args[1:2] }

// keysAfterCount returns the keys of BLMPOP and BZMPOP.
func keysAfterCount(args [][]byte) [][]byte {
	n, _ := resp.ParseInt(args[2])
	return args[3 : 3+max(0, min(n, int64(len(args)-3)))]
}

func withoutLast(args [][]byte) [][]byte { return args[:len(args)-1] }

// withoutFirst removes the timeout of BLMPOP and BZMPOP.
func withoutFirst(args [][]byte) [][]byte { return slices.Concat(args[:1], args[2:]) }

func evalBLPop(v View, args [][]byte, out []byte) []byte { return popFirstList(v, args, true, out) }

func evalBRPop(v View, args [][]byte, out []byte) []byte { return popFirstList(v, args, false, out) }

// popFirstList removes an element of the first list that has one, and returns it with the key.
func popFirstList(v View, args [][]byte, left bool, out []byte) []byte {
	for _, key := range args[1:] {
		l, ok := collection.OpenList(v, key)
		if !ok {
			return resp.AppendError(out, errWrongType)
		}
		if l.Len() == 0 {
			continue
		}
		out = resp.AppendBulk(resp.AppendArray(out, 2), key)
		take(&l, left, 1, func(value []byte) bool {
			out = resp.AppendBulk(out, value)
			return true
		})
		l.Save()
		notifyRemoval(v, ListEvent, popEvent(left), key, l.Len())
		return out
	}
	return appendNone(v, out)
}

func evalBZPopMin(v View, args [][]byte, out []byte) []byte {
	return popFirstScored(v, args, false, out)
}

func evalBZPopMax(v View, args [][]byte, out []byte) []byte {
	return popFirstScored(v, args, true, out)
}

// popFirstScored removes a member of the first sorted set that has one, and returns it with the key and its score.
func popFirstScored(v View, args [][]byte, highest bool, out []byte) []byte {
	for _, key := range args[1:] {
		z, ok := collection.OpenSortedSet(v, key)
		if !ok {
			return resp.AppendError(out, errWrongType)
		}
		if z.Len() == 0 {
			continue
		}
		out = resp.AppendBulk(resp.AppendArray(out, 3), key)
		takeScored(&z, highest, 1, func(member []byte, score float64) bool {
			out = resp.AppendDouble(resp.AppendBulk(out, member), score)
			return true
		})
		z.Save()
		notifyRemoval(v, SortedSetEvent, popScoredEvent(highest), key, z.Len())
		return out
	}
	return appendNone(v, out)
}

// checkEnds checks the ends in the arguments of BLMOVE.
func checkEnds(args [][]byte) (problem string) {
	_, okFrom := parseEnd(args[3])
	_, okTo := parseEnd(args[4])
	if !okFrom || !okTo {
		return errSyntax
	}
	return ""
}

// checkPop returns the check of BLMPOP and BZMPOP.
func checkPop(near, far string) func(args [][]byte) (problem string) {
	return func(args [][]byte) string {
		var p popFirst
		return p.parse(args[2:], near, far)
	}
}
