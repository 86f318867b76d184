package gen

// blockingWait is a timeout after which Redis replies at once. A command without data would wait forever with 0.
var blockingWait = oneWord("0.001", "0.001", "0.001", "x", "-1")

// block appends the option BLOCK of XREAD.
func block(s *Sequence, args [][]byte) [][]byte {
	return append(args, s.anyCase("block"), choose(s, [][]byte{[]byte("1"), []byte("1"), []byte("x"), []byte("-1")}))
}

// Commands that wait for data, by the type of the values.
var (
	blockingListShapes = []shape{
		{"blpop", 3, []part{keys, blockingWait}},
		{"brpop", 3, []part{keys, blockingWait}},
		{"blmove", 3, []part{key, key, side, side, blockingWait}},
		{"brpoplpush", 2, []part{key, key, blockingWait}},
		{"blmpop", 2, []part{blockingWait, counted, side, maybe(count)}},
	}
	blockingSortedShapes = []shape{
		{"bzpopmin", 3, []part{keys, blockingWait}},
		{"bzpopmax", 3, []part{keys, blockingWait}},
		{"bzmpop", 2, []part{blockingWait, counted, oneWord("min", "max"), maybe(count)}},
	}
	blockingStreamShapes = []shape{
		{"xread", 2, []part{maybe(count), block, streams(readID)}},
		{"xreadgroup", 3, []part{member, block, streams(groupReadID)}},
	}
)
