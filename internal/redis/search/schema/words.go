package schema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// refusal is the whole text of an error reply. Where Redis has the same error, it begins with Redis's text, which has no code such as ERR.
type refusal string

func (r refusal) Error() string { return string(r) }

// reader reads the words of a definition. Its first error drops the remaining words, which ends all loops.
type reader struct {
	words []string
	err   error
	// hasRules is set by FILTER, SCORE_FIELD and LANGUAGE_FIELD. refusesRules is set in the formats that lack them.
	hasRules, refusesRules bool
	filter                 *string
}

// fail notes an error. The verb %q must not be used, since it reads Unicode tables.
func (r *reader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = refusal(fmt.Sprintf(format, args...))
	}
	r.words = nil
}

// unsupported refuses a feature of Redis that is left out.
func (r *reader) unsupported(feature string) { r.fail("ERR %s is not supported", feature) }

func (r *reader) more() bool { return len(r.words) > 0 }

// peek returns the word i places after the next one with its ASCII letters in upper case, or "" if there is none.
func (r *reader) peek(i int) string {
	if i >= len(r.words) {
		return ""
	}
	word := []byte(r.words[i])
	for at, c := range word {
		word[at] = upper(c)
	}
	return string(word)
}

// accept skips the keywords if they are next, and reports whether they were.
func (r *reader) accept(keywords ...string) bool {
	found := len(r.words) >= len(keywords) && slices.EqualFunc(r.words[:len(keywords)], keywords, equalFold)
	if found {
		r.words = r.words[len(keywords):]
	}
	return found
}

// next returns the next word. An error for its absence names the option, as do those of the following methods.
func (r *reader) next(option string) string {
	if !r.more() {
		r.fail("Bad arguments for %s: Expected an argument, but none provided", option)
		return ""
	}
	word := r.words[0]
	r.words = r.words[1:]
	return word
}

// choice reads one of the names, and returns its position.
func (r *reader) choice(option string, names []string) int {
	word := r.next(option)
	i := find(names, word)
	if i < 0 {
		r.fail("Bad arguments for %s: `%.64s` is none of %s", option, word, strings.Join(names, ", "))
	}
	return max(i, 0)
}

func (r *reader) integer(option string, lowest, highest int) int {
	word := r.next(option)
	n, err := strconv.Atoi(word)
	if err != nil || n < lowest || n > highest {
		r.fail("Bad arguments for %s: `%.64s` is no integer from %d to %d", option, word, lowest, highest)
		return lowest
	}
	return n
}

// number reads a decimal number from 0 to highest.
func (r *reader) number(option string, highest int) float64 {
	word := r.next(option)
	f, err := strconv.ParseFloat(word, 64)
	if err != nil || strings.Trim(word, "0123456789.eE+-") != "" || f < 0 || f > float64(highest) {
		r.fail("Bad arguments for %s: `%.64s` is no number from 0 to %d", option, word, highest)
	}
	return f
}

// list reads a count, and returns a copy of that many words. It is not nil.
func (r *reader) list(option string, most int) []string {
	n := r.integer(option, 0, most)
	if n > len(r.words) {
		r.fail("Bad arguments for %s: Expected %d arguments, but got %d", option, n, len(r.words))
		n = 0
	}
	list := append([]string{}, r.words[:n]...)
	r.words = r.words[n:]
	return list
}

// find returns the position of a word among names, in any case, or -1.
func find(names []string, word string) int {
	return slices.IndexFunc(names, func(name string) bool { return equalFold(name, word) })
}

// equalFold is strings.EqualFold for ASCII letters alone.
func equalFold(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if upper(a[i]) != upper(b[i]) {
			return false
		}
	}
	return true
}

func upper(c byte) byte {
	if 'a' <= c && c <= 'z' {
		return c - 'a' + 'A'
	}
	return c
}
