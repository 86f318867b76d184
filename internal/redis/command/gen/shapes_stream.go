package gen

import "strconv"

// The IDs of entries increase with each XADD, so that most of them are accepted. Commands that read use recent ones.
var (
	streamID = one(func(s *Sequence) []byte {
		switch s.rand.IntN(30) {
		case 0:
			return []byte(choose(s, []string{"0", "0-0", "0-1", "x", "1-", "-1", "1-x", "", "18446744073709551615-18446744073709551615", "18446744073709551616"}))
		case 1, 2, 3:
			return strconv.AppendInt(nil, s.recentTime(), 10)
		}
		return strconv.AppendInt(append(strconv.AppendInt(nil, s.recentTime(), 10), '-'), int64(s.rand.IntN(4)), 10)
	})
	newStreamID = one(func(s *Sequence) []byte {
		if s.oneIn(15) {
			return streamID(s, nil)[0]
		}
		s.entryTime += int64(s.rand.IntN(2))
		b := append(strconv.AppendInt(nil, s.entryTime, 10), '-')
		if s.oneIn(2) {
			return append(b, '*')
		}
		return strconv.AppendInt(b, int64(s.rand.IntN(5)), 10)
	})
	lowID  = bound("-")
	highID = bound("+")

	groupName    = one(func(s *Sequence) []byte { return []byte{'g', byte('0' + s.rand.IntN(3))} })
	consumerName = one(func(s *Sequence) []byte { return []byte{'c', byte('0' + s.rand.IntN(3))} })
	few          = one(func(s *Sequence) []byte {
		if s.oneIn(20) {
			return s.integer()
		}
		return strconv.AppendInt(nil, int64(s.rand.IntN(6)), 10)
	})
	count = part(func(s *Sequence, args [][]byte) [][]byte { return few(s, append(args, s.anyCase("count"))) })
	// fewCount is a small count: Redis allocates memory for XAUTOCLAIM in advance.
	fewCount = part(func(s *Sequence, args [][]byte) [][]byte {
		return append(args, s.anyCase("count"), []byte{byte('0' + s.rand.IntN(6))})
	})
	// minIdle is a time for which either all entries or none are idle.
	minIdle = one(func(s *Sequence) []byte { return []byte(choose(s, []string{"0", "0", "0", "1000000", "-5", "x"})) })
)

func (s *Sequence) recentTime() int64 { return max(s.entryTime-int64(s.rand.IntN(12))+1, 0) }

// bound returns an ID that is often the end of the whole range, and sometimes excluded.
func bound(end string) part {
	return one(func(s *Sequence) []byte {
		switch {
		case s.oneIn(2):
			return []byte(end)
		case s.oneIn(5):
			return append([]byte{'('}, streamID(s, nil)[0]...)
		}
		return streamID(s, nil)[0]
	})
}

func streamIDs(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(3) {
		args = streamID(s, args)
	}
	return args
}

// trim appends options that cut a stream. With '~', servers delete different numbers of entries.
func trim(s *Sequence, args [][]byte) [][]byte {
	maxLen := s.oneIn(2)
	args = append(args, s.anyCase(map[bool]string{true: "maxlen", false: "minid"}[maxLen]))
	if s.oneIn(3) {
		args = append(args, []byte("="))
	}
	if maxLen {
		args = append(args, strconv.AppendInt(nil, int64(s.rand.IntN(20)), 10))
	} else {
		args = streamID(s, args)
	}
	if s.oneIn(15) {
		return few(s, append(args, s.anyCase("limit")))
	}
	return args
}

// streams appends one to three streams with an ID for each.
func streams(id part) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		args = append(args, s.anyCase("streams"))
		n := 1 + s.rand.IntN(3)
		for range n {
			args = append(args, s.key())
		}
		for range n {
			args = id(s, args)
		}
		return args
	}
}

var (
	readID = one(func(s *Sequence) []byte {
		if s.oneIn(12) {
			return []byte(choose(s, []string{"$", ">", "0"}))
		}
		return streamID(s, nil)[0]
	})
	groupReadID = one(func(s *Sequence) []byte {
		if s.oneIn(3) {
			return readID(s, nil)[0]
		}
		return []byte(">")
	})
	lastID = one(func(s *Sequence) []byte {
		if s.oneIn(2) {
			return []byte(choose(s, []string{"$", "0"}))
		}
		return streamID(s, nil)[0]
	})
	member = part(func(s *Sequence, args [][]byte) [][]byte {
		return consumerName(s, groupName(s, append(args, s.anyCase("group"))))
	})
	entriesRead = part(func(s *Sequence, args [][]byte) [][]byte {
		return append(args, s.anyCase("entriesread"), []byte{byte('0' + s.rand.IntN(8))})
	})
	claimWords = part(func(s *Sequence, args [][]byte) [][]byte {
		for s.oneIn(2) {
			word := choose(s, []string{"force", "justid", "idle", "time", "retrycount", "lastid", "extra"})
			args = append(args, s.anyCase(word))
			switch word {
			case "idle", "retrycount":
				args = few(s, args)
			case "time":
				args = append(args, strconv.AppendInt(nil, s.cfg.Now-int64(s.rand.IntN(1000)), 10))
			case "lastid":
				args = streamID(s, args)
			}
		}
		return args
	})
)

// streamShapes has no commands that reveal whether a consumer without entries exists: Redis 7.0 creates consumers later than
// its successors.
var streamShapes = []shape{
	{"xadd", 40, []part{key, newStreamID, fields}},
	{"xadd", 8, []part{key, words(3, "nomkstream"), trim, newStreamID, fields}},
	{"xlen", 3, []part{key}},
	{"xrange", 8, []part{key, lowID, highID, maybe(count)}},
	{"xrevrange", 8, []part{key, highID, lowID, maybe(count)}},
	{"xdel", 5, []part{key, streamIDs}},
	{"xtrim", 3, []part{key, trim}},
	{"xsetid", 2, []part{key, streamID, maybe(setIDWords)}},
	{"xread", 8, []part{maybe(count), streams(readID)}},
	{"xgroup", 12, []part{oneWord("create"), key, groupName, lastID, words(5, "mkstream"), maybe(entriesRead)}},
	{"xgroup", 2, []part{oneWord("setid"), key, groupName, lastID, maybe(entriesRead)}},
	{"xgroup", 1, []part{oneWord("destroy"), key, groupName}},
	{"xgroup", 2, []part{oneWord("delconsumer"), key, groupName, consumerName}},
	{"xreadgroup", 30, []part{member, maybe(count), words(1, "noack"), streams(groupReadID)}},
	{"xack", 6, []part{key, groupName, streamIDs}},
	{"xpending", 5, []part{key, groupName}},
	{"xpending", 5, []part{key, groupName, lowID, highID, few, maybe(consumerName)}},
	{"xpending", 2, []part{key, groupName, oneWord("idle"), minIdle, lowID, highID, few}},
	{"xclaim", 8, []part{key, groupName, consumerName, minIdle, streamIDs, claimWords}},
	{"xautoclaim", 6, []part{key, groupName, consumerName, minIdle, lowID, maybe(fewCount), words(3, "justid")}},
	{"xinfo", 3, []part{oneWord("stream"), key}},
	{"xinfo", 3, []part{oneWord("stream"), key, oneWord("full"), maybe(count)}},
	{"xinfo", 3, []part{oneWord("groups"), key}},
}

func setIDWords(s *Sequence, args [][]byte) [][]byte {
	if s.oneIn(2) {
		return few(s, append(args, s.anyCase("entriesadded")))
	}
	return streamID(s, append(args, s.anyCase("maxdeletedid")))
}
