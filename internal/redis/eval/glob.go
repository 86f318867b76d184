package eval

// Match reports whether s matches a glob pattern with the syntax of Redis: '*' matches any bytes, '?' one byte, [abc],
// [a-z] and [^a] one byte of a set, and '\' quotes the next byte. A set may be left unclosed.
//
// The time is bounded by the product of the two lengths. After a mismatch only the last '*' has to match more bytes,
// because it can skip everything that an earlier '*' could skip.
func Match(pattern, s []byte) bool { ok, _ := MatchWithWork(pattern, s, false); return ok }

// MatchChannel is Match for PSUBSCRIBE and PUBSUB: no pattern except the empty one matches the empty channel.
func MatchChannel(pattern, channel []byte) bool {
	if len(channel) == 0 {
		return len(pattern) == 0
	}
	return Match(pattern, channel)
}

// MatchFold is like Match but ignores the case of ASCII letters, as for names of settings.
func MatchFold(pattern, s []byte) bool { ok, _ := MatchWithWork(pattern, s, true); return ok }

// MatchWithWork also returns its work: the number of pattern bytes that it compared.
func MatchWithWork(pattern, s []byte, fold bool) (matches bool, work int) {
	if len(pattern) == 1 && pattern[0] == '*' {
		return true, 1
	}
	if len(s) == 0 {
		return len(pattern) == 0, 1 // "**" does not match the empty key, as in Redis
	}
	p := sharedLiterals(pattern, s) // KEYS refuses most keys right behind these
	i := p
	work = p
	star, resume := -1, 0 // position after the last '*' in the pattern, and the end of its match in s so far
	for i < len(s) {
		if p < len(pattern) {
			if pattern[p] == '*' {
				p++
				star, resume = p, i
				continue
			}
			next, ok := matchOne(pattern, p, s[i], fold)
			work += next - p
			if ok {
				p, i = next, i+1
				continue
			}
		}
		if star < 0 {
			return false, work
		}
		resume++
		p, i = star, resume
	}
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p == len(pattern), work
}

// sharedLiterals returns the number of bytes without a special meaning with which both pattern and s begin.
func sharedLiterals(pattern, s []byte) (n int) {
	for n < len(pattern) && n < len(s) && pattern[n] == s[n] && !specialInPatterns[s[n]] {
		n++
	}
	return n
}

var specialInPatterns = [256]bool{'*': true, '?': true, '[': true, '\\': true}

// matchOne matches c with the pattern element at p, which is not a '*', and returns the position of the next element.
func matchOne(pattern []byte, p int, c byte, fold bool) (next int, ok bool) {
	switch pattern[p] {
	case '?':
		return p + 1, true
	case '[':
		return matchSet(pattern, p+1, c, fold)
	case '\\':
		if p+1 < len(pattern) {
			p++
		}
	}
	return p + 1, same(pattern[p], c, fold)
}

func matchSet(pattern []byte, p int, c byte, fold bool) (next int, ok bool) {
	not := p < len(pattern) && pattern[p] == '^'
	if not {
		p++
	}
	found := false
	for ; p < len(pattern) && pattern[p] != ']'; p++ {
		switch {
		case pattern[p] == '\\' && p+1 < len(pattern):
			p++
			found = found || pattern[p] == c // escaped bytes stay case-sensitive, as in Redis
		case p+2 < len(pattern) && pattern[p+1] == '-':
			found = found || inRange(pattern[p], pattern[p+2], c, fold)
			p += 2
		default:
			found = found || same(pattern[p], c, fold)
		}
	}
	return min(p+1, len(pattern)), found != not
}

func inRange(from, to, c byte, fold bool) bool {
	if from > to {
		from, to = to, from
	}
	if fold {
		from, to, c = lower(from), lower(to), lower(c)
	}
	return from <= c && c <= to
}

func same(a, b byte, fold bool) bool { return a == b || (fold && lower(a) == lower(b)) }
