package gen

// commands6Shapes lists the commands that format 6 adds to each group.
var commands6Shapes = map[string][]shape{
	SketchGroup: sketchShapes,
	"list": {
		{"lmovem", 10, []part{key, key, side, side, howMany}},
		{"blmovem", 5, []part{key, key, side, side, blockingWait, maybe(howMany)}},
	},
	"set": {
		{"sunioncard", 4, []part{counted, words(3, "approx"), maybe(limitWord)}},
		{"sdiffcard", 4, []part{counted, maybe(limitWord)}},
	},
	"stream": {
		{"xread", 3, []part{readLimits, streams(readID)}},
		{"xreadgroup", 4, []part{member, readLimits, streams(groupReadID)}},
	},
}

// howMany appends the options of LMOVEM.
func howMany(s *Sequence, args [][]byte) [][]byte {
	args = oneWord("count", "exactly")(s, args)
	return oneWord("obo", "bulk")(s, oneOf("0", "1", "2", "2", "3", "300")(s, args))
}

// readLimits appends some of MAXCOUNT and MAXSIZE.
func readLimits(s *Sequence, args [][]byte) [][]byte {
	return maybe(after("maxsize", oneOf("1", "100", "1000")))(s, maybe(after("maxcount", few))(s, args))
}
