package text

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// Our library has the algorithms of Snowball as they were in 2017, and Redis 8 has those of Snowball 2.1. These functions make up for the
// difference by changing a word before and after its stemmer.

// update turns a stemmer into that of a later version.
type update func(word string, stem func(string) string) string

var updates = map[string]update{
	"danish":   keepDoubles,
	"finnish":  keepFinnishEnds,
	"french":   splitDiaereses,
	"romanian": spelled("ș", "ş", "ț", "ţ"), // Snowball 3 knows today's letters with a comma, and the library only those with a cedilla
	"russian":  spelled("ё", "е"),
}

// spelled returns the update that first replaces some letters.
func spelled(pairs ...string) update {
	r := strings.NewReplacer(pairs...)
	return func(word string, stem func(string) string) string { return stem(r.Replace(word)) }
}

// plainLetters are the letters of Finnish words.
const plainLetters = "abcdefghijklmnopqrstuvwxyzäö"

// keepDoubles keeps a stemmer from taking a doubled digit or sign for a doubled consonant. 1100 would have the stem 110.
func keepDoubles(word string, stem func(string) string) string {
	const ditto = '"' // stands for the character before it
	if strings.ContainsRune(word, ditto) {
		return word
	}
	runes := []rune(word)
	for i := 1; i < len(runes); i++ {
		if runes[i] == runes[i-1] && !strings.ContainsRune(plainLetters+"åæø", runes[i]) {
			runes[i] = ditto
		}
	}
	runes = []rune(stem(string(runes)))
	for i := 1; i < len(runes); i++ {
		if runes[i] == ditto {
			runes[i] = runes[i-1]
		}
	}
	return string(runes)
}

// keepFinnishEnds is like keepDoubles. It also keeps the vowel after a digit or a foreign letter, which the library takes for a consonant.
func keepFinnishEnds(word string, stem func(string) string) string {
	short := keepDoubles(word, stem)
	rest, begins := strings.CutPrefix(word, short)
	last, _ := utf8.DecodeLastRuneInString(short)
	next, size := utf8.DecodeRuneInString(rest)
	if begins && !strings.ContainsRune(plainLetters, last) && strings.ContainsRune("aäei", next) {
		return word[:len(short)+size]
	}
	return short
}

var (
	// verbEnding matches the endings of French verbs such as "finir".
	verbEnding = regexp.MustCompile(`^i(es?|r.*|s|sse[sz]?|ssent|ss[aio].*|t)?$`)

	splitsDiaereses = strings.NewReplacer("ë", "He", "ï", "Hi")
	joinsDiaereses  = strings.NewReplacer("He", "ë", "Hi", "ï", "H", "")
)

// splitDiaereses lets the French stemmer find endings that begin with ë or ï, as in "égoïsme". Like Snowball 2, it writes the diaeresis as a
// consonant H, which no folded word has. After that H, the ending of a verb stays.
func splitDiaereses(word string, stem func(string) string) string {
	split := splitsDiaereses.Replace(word)
	short := stem(split)
	if rest, begins := strings.CutPrefix(split, short); begins && strings.HasSuffix(short, "H") && verbEnding.MatchString(rest) {
		return stem(word)
	}
	return joinsDiaereses.Replace(short)
}
