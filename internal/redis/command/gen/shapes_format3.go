package gen

import (
	"fmt"
	"strconv"

	"github.com/zeebo/xxh3"
)

// format3Shapes lists the commands that format 3 adds to each group.
var format3Shapes = map[string][]shape{
	"bloom": filterShapes,
	"json":  documentShapes,
	"": append([]shape{
		{"set", 6, []part{key, likely}},
		{"set", 8, []part{key, likely, comparison, words(1, "keepttl"), maybe(lifetime)}},
		{"set", 2, []part{key, likely, oneWord("ifne"), likely, oneWord("get")}}, // Redis answers GET twice if a digest is too short
		{"delex", 6, []part{key, maybe(comparison)}},
		{"digest", 3, []part{key}},
		{"increx", 12, []part{key, maybe(after("byint", amount)), bounds(amount), increxWords, maybe(lifetime)}},
		{"increx", 8, []part{key, after("byfloat", fraction), bounds(fraction), increxWords, maybe(lifetime)}},
		{"bitop", 8, []part{oneWord("diff", "diff1", "andor", "one"), key, keys}},
	}, filterShapes...),
	"sorted-set": {
		{"zunion", 3, []part{weightedKeys, after("aggregate", oneWord("count")), words(7, "withscores")}},
		{"zinter", 3, []part{weightedKeys, after("aggregate", oneWord("count")), maybe(after("aggregate", oneWord("sum"))), words(7, "withscores")}},
		{"zunionstore", 2, []part{key, weightedKeys, after("aggregate", oneWord("count"))}},
		{"zinterstore", 2, []part{key, weightedKeys, after("aggregate", oneWord("count"))}},
	},
	"geo": {
		{"geoadd", 10, []part{key, validPlaces}},
		{"geosearch", 15, []part{key, polygon, geoWords}},
		{"geosearchstore", 4, []part{key, key, polygon}},
	},
	"stream": {
		{"xadd", 8, []part{key, policy, trim, newStreamID, fields}},
		{"xtrim", 4, []part{key, trim, policy}},
		{"xdelex", 6, []part{key, maybe(policy), countedIDs}},
		{"xackdel", 10, []part{key, groupName, maybe(policy), countedIDs}},
		{"xnack", 16, []part{key, groupName, oneWord("silent", "fail", "fatal"), countedIDs, words(3, "force"), maybe(maybe(after("retrycount", few)))}},
		// Redis ignores CLAIM for all streams behind one whose history is read, so these IDs stand alone.
		{"xreadgroup", 14, []part{member, maybe(count), after("claim", minIdle), words(1, "noack"), streams(oneOf(">"))}},
		{"xreadgroup", 3, []part{member, after("claim", minIdle), after("streams", key), groupReadID}},
		{"xcfgset", 1, []part{key, maybe(after("idmp-duration", few)), maybe(after("idmp-maxsize", few))}},
		{"xidmprecord", 4, []part{key, consumerName, likely, streamID}},
	},
}

var (
	// likely is one of so few values that comparisons often hold.
	likely = one(func(s *Sequence) []byte { return []byte{byte('0' + s.rand.IntN(3))} })
	amount = one(func(s *Sequence) []byte {
		if s.oneIn(4) {
			return s.integer()
		}
		return strconv.AppendInt(nil, int64(s.rand.IntN(20)-8), 10)
	})
	fraction = one(func(s *Sequence) []byte {
		if s.oneIn(3) {
			return s.float()
		}
		return strconv.AppendFloat(nil, float64(s.rand.IntN(200)-80)/10, 'f', -1, 64)
	})
	rate        = oneOf("0.5", "0.01", "1e-9", "1e-320", "0", "1")
	increxWords = words(4, "saturate", "saturate", "enx", "persist")
	policy      = oneWord("keepref", "delref", "acked", "acked")
)

// oneOf appends one of some texts, as it is.
func oneOf(texts ...string) part {
	return one(func(s *Sequence) []byte { return []byte(choose(s, texts)) })
}

// after appends a word and its value.
func after(word string, p part) part {
	return func(s *Sequence, args [][]byte) [][]byte { return p(s, append(args, s.anyCase(word))) }
}

// bounds appends some of the bounds of INCREX.
func bounds(number part) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		return maybe(after("ubound", number))(s, maybe(after("lbound", number))(s, args))
	}
}

// comparison appends a condition of SET and DELEX.
func comparison(s *Sequence, args [][]byte) [][]byte {
	if s.oneIn(2) || s.oneIn(20) {
		return likely(s, oneWord("ifeq", "ifne", "ifne", "ifdeq")(s, args))
	}
	return append(oneWord("ifdeq", "ifdne")(s, args), s.anyCase(fmt.Sprintf("%016x", xxh3.Hash(likely(s, nil)[0]))))
}

// weightedKeys appends a number, as many keys, and perhaps a weight for each.
func weightedKeys(s *Sequence, args [][]byte) [][]byte {
	n := 1 + s.rand.IntN(3)
	args = append(args, strconv.AppendInt(nil, int64(n), 10))
	for range n {
		args = append(args, s.key())
	}
	if s.oneIn(2) {
		return args
	}
	args = append(args, s.anyCase("weights"))
	for range n {
		args = append(args, []byte(choose(s, []string{"1", "2", "-3", "0.5"})))
	}
	return args
}

// polygon appends vertices around one of the regions of coordinates. Its edges may cross each other.
func polygon(s *Sequence, args [][]byte) [][]byte {
	n := 3 + s.rand.IntN(5) - s.rand.IntN(30)/29
	args = append(args, s.anyCase("bypolygon"), strconv.AppendInt(nil, int64(n+s.rand.IntN(30)/29), 10))
	region := choose(s, regions)
	for range n {
		args = s.near(region, args)
	}
	return args
}

// validPlaces appends places with coordinates that every server takes.
func validPlaces(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(4) {
		args = element(s, s.near(choose(s, regions), args))
	}
	return args
}

// near appends coordinates in a region.
func (s *Sequence) near(region [2]float64, args [][]byte) [][]byte {
	for _, degrees := range region {
		args = append(args, strconv.AppendFloat(nil, degrees+float64(s.rand.IntN(3000)-1500)/1000, 'f', -1, 64))
	}
	return args
}

// countedIDs appends IDS, a number that is rarely wrong, and IDs of entries.
func countedIDs(s *Sequence, args [][]byte) [][]byte {
	ids := streamIDs(s, streamIDs(s, nil))
	return append(append(args, s.anyCase("ids"), strconv.AppendInt(nil, int64(len(ids)+s.rand.IntN(40)/39), 10)), ids...)
}
