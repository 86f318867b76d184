package gen

import "strconv"

// manyElements appends up to 400 elements, so that some sets leave the sparse encoding.
func manyElements(s *Sequence, args [][]byte) [][]byte {
	for range s.rand.IntN(400) {
		args = append(args, strconv.AppendInt(nil, int64(s.rand.IntN(100_000)), 36))
	}
	return args
}

var hyperLogLogShapes = []shape{
	{"pfadd", 10, []part{key, elements}},
	{"pfadd", 10, []part{key, manyElements}},
	{"pfadd", 1, []part{key}},
	{"pfcount", 10, []part{keys}},
	{"pfmerge", 3, []part{keys}},
}
