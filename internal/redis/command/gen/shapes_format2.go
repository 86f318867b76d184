package gen

import "strconv"

// format2Shapes lists the commands that format 2 adds to each group.
var format2Shapes = map[string][]shape{
	"":           {{"msetex", 12, []part{countedPairs, words(2, "nx", "xx", "keepttl", "get"), maybe(lifetime)}}},
	"hash":       {{"hscan", 6, []part{key, all, oneWord("novalues", "novalues", "noscores")}}},
	"set":        {{"sscan", 1, []part{key, all, oneWord("novalues", "noscores")}}},
	"sorted-set": {{"zscan", 6, []part{key, all, oneWord("noscores", "noscores", "novalues")}}},
	"stream":     {{"xgroup", 2, []part{oneWord("setid"), key, groupName, oneWord("-", "-", "+")}}},
}

// countedPairs appends a number, and as many keys with values.
func countedPairs(s *Sequence, args [][]byte) [][]byte {
	n := 1 + s.rand.IntN(3)
	args = append(args, strconv.AppendInt(nil, int64(n), 10))
	for range n {
		args = append(args, s.key(), s.value())
	}
	return args
}
