package gen

// SketchGroup has the commands on cuckoo filters, count-min sketches and top-k lists. They need format 6.
const SketchGroup = "sketches"

// everyThirdKey appends a key that mostly has one of the three types.
func everyThirdKey(first int) part {
	return one(func(s *Sequence) []byte {
		if s.oneIn(10) {
			return s.key()
		}
		return Key(s.cfg.Tag, (first+3*s.rand.IntN(2))%s.cfg.Keys)
	})
}

var cuckooKey, countMinKey, topKey = everyThirdKey(0), everyThirdKey(1), everyThirdKey(2)

var sketchShapes = []shape{
	{"del", 4, []part{key}},
	{"cf.reserve", 6, []part{cuckooKey, oneOf("4", "8", "3000"), maybe(after("bucketsize", few)), maybe(after("expansion", oneOf("0", "1", "-1")))}},
	{"cf.add", 4, []part{cuckooKey, likely}},
	{"cf.addnx", 2, []part{cuckooKey, value}},
	{"cf.insert", 4, []part{cuckooKey, maybe(after("capacity", few)), words(2, "nocreate"), after("items", elements)}},
	{"cf.insertnx", 3, []part{cuckooKey, after("items", elements)}},
	{"cf.del", 5, []part{cuckooKey, likely}},
	{"cf.exists", 1, []part{cuckooKey, element}},
	{"cf.mexists", 1, []part{cuckooKey, elements}},
	{"cf.count", 1, []part{cuckooKey, likely}},
	{"cf.info", 1, []part{cuckooKey}},
	{"cf.scandump", 1, []part{cuckooKey, few}},
	{"cf.loadchunk", 3, []part{cuckooKey, few, likely}},
	{"cms.initbydim", 5, []part{countMinKey, oneOf("200", "200", "3"), oneOf("4")}},
	{"cms.initbyprob", 5, []part{countMinKey, oneOf("0.01", "0.01", "1e-320"), oneOf("0.1")}},
	{"cms.incrby", 6, []part{countMinKey, element, few, likely, amount}},
	{"cms.incrby", 3, []part{countMinKey, element, likely}},
	{"cms.merge", 3, []part{countMinKey, oneOf("2"), countMinKey, countMinKey}},
	{"cms.merge", 3, []part{countMinKey, oneOf("1"), countMinKey, after("weights", amount)}},
	{"cms.query", 2, []part{countMinKey, elements}},
	{"cms.info", 1, []part{countMinKey}},
	{"cms.scandump", 1, []part{countMinKey, few}},
	{"cms.loadchunk", 3, []part{countMinKey, few, likely}},
	{"topk.reserve", 4, []part{topKey, few}},
	{"topk.reserve", 4, []part{topKey, oneOf("3", "50"), oneOf("1", "100"), oneOf("2"), oneOf("0.9", "1", "1e-320")}},
	{"topk.add", 6, []part{topKey, elements}},
	{"topk.incrby", 5, []part{topKey, value, amount}},
	{"topk.query", 1, []part{topKey, elements}},
	{"topk.count", 1, []part{topKey, elements}},
	{"topk.list", 2, []part{topKey, words(2, "withcount")}},
	{"topk.info", 1, []part{topKey}},
	{"topk.scandump", 1, []part{topKey, few}},
	{"topk.loadchunk", 3, []part{topKey, oneOf("2", "25", "460"), likely}},
}
