package gen

import "strconv"

// counted appends a number of keys, which is mostly right, and the keys.
func counted(s *Sequence, args [][]byte) [][]byte {
	n := 1 + s.rand.IntN(3)
	said := n
	if s.oneIn(25) {
		said = s.rand.IntN(6) - 1
	}
	args = append(args, strconv.AppendInt(nil, int64(said), 10))
	for range n {
		args = append(args, s.key())
	}
	return args
}

// weights appends options of ZUNION. There are as many weights as the number after the command's name, or after the key that
// receives the result, says.
func weights(numberAt int) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		if s.oneIn(3) {
			n, _ := strconv.Atoi(string(args[numberAt]))
			args = append(args, s.anyCase("weights"))
			for range n {
				args = few(s, args)
			}
		}
		if s.oneIn(3) {
			args = append(args, s.anyCase("aggregate"), s.anyCase(choose(s, []string{"sum", "min", "max", "max", "min", "avg"})))
		}
		return args
	}
}

func limitWord(s *Sequence, args [][]byte) [][]byte { return few(s, append(args, s.anyCase("limit"))) }

// Commands whose keys are counted, by the type of their values.
var (
	countedSetShapes    = []shape{{"sintercard", 4, []part{counted, maybe(limitWord)}}}
	countedListShapes   = []shape{{"lmpop", 6, []part{counted, side, maybe(count)}}}
	countedSortedShapes = []shape{
		{"zunion", 4, []part{counted, weights(1), words(4, "withscores")}},
		{"zinter", 4, []part{counted, weights(1), words(4, "withscores")}},
		{"zdiff", 4, []part{counted, words(4, "withscores")}},
		{"zintercard", 3, []part{counted, maybe(limitWord)}},
		{"zunionstore", 4, []part{key, counted, weights(2)}},
		{"zinterstore", 4, []part{key, counted, weights(2)}},
		{"zdiffstore", 4, []part{key, counted}},
		{"zmpop", 4, []part{counted, oneWord("min", "max"), maybe(count)}},
		{"sadd", 2, []part{key, elements}},
	}
)
