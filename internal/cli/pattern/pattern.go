// Package pattern chooses keys by the patterns of --match. A key is chosen if any of them matches its name.
//
// A server takes only one pattern. So it gets one that covers them all, and the client drops the other keys.
//
// Any goroutine may use a Set.
package pattern

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/quorddb/quord/internal/redis/eval"
)

// Set holds patterns as for KEYS, and remembers which of them have matched a key. The nil Set chooses all keys.
type Set struct {
	patterns []string      // sorted, and all different
	quiet    []atomic.Bool // by pattern: it has matched a key, or Warn has named it
}

// NewSet returns the set of some patterns. It returns nil if there is none, or an empty one, which stands for all keys.
func NewSet(patterns ...string) *Set {
	if len(patterns) == 0 || slices.Contains(patterns, "") {
		return nil
	}
	patterns = slices.Compact(slices.Sorted(slices.Values(patterns)))
	return &Set{patterns: patterns, quiet: make([]atomic.Bool, len(patterns))}
}

// Patterns returns the patterns in sorted order. The caller must not change them.
func (s *Set) Patterns() []string {
	if s == nil {
		return nil
	}
	return s.patterns
}

// String returns the quoted patterns. Equal sets have the same text.
func (s *Set) String() string {
	var quoted []string
	for _, p := range s.Patterns() {
		quoted = append(quoted, strconv.Quote(p))
	}
	return strings.Join(quoted, " or ")
}

// Matches reports whether a name is chosen.
func (s *Set) Matches(name []byte) bool {
	return s == nil || slices.ContainsFunc(s.patterns, func(p string) bool { return eval.Match([]byte(p), name) })
}

// Choose is like Matches for the name of a key that exists. It notes the patterns that match.
func (s *Set) Choose(name []byte) bool {
	chosen := s == nil
	for i, p := range s.Patterns() {
		if eval.Match([]byte(p), name) {
			chosen = true
			s.quiet[i].Store(true)
		}
	}
	return chosen
}

// Warn prints a warning for each pattern that has matched no key of Choose so far. It names a pattern only once.
func (s *Set) Warn(log io.Writer) {
	for i, p := range s.Patterns() {
		named := s.quiet[i].Swap(true)
		if !named {
			fmt.Fprintf(log, "quord: warning: no key matches --match %q\n", p)
		}
	}
}

// Cover returns one pattern that matches all chosen keys, and perhaps others: "k:[ab]*" for "k:a1" and "k:b*". It is empty for all keys.
func (s *Set) Cover() string {
	if len(s.Patterns()) <= 1 {
		return strings.Join(s.Patterns(), "")
	}
	cover := ""
	for i := 0; ; i++ {
		next := s.coverByte(i)
		if next == "" || len(cover)+len(next) >= eval.MaxPattern {
			return cover + "*"
		}
		cover += next
	}
}

// coverByte returns the part of a pattern that matches byte i of each pattern. It returns "" unless each has a plain byte there.
func (s *Set) coverByte(i int) string {
	var all []byte
	for _, p := range s.patterns {
		if i >= len(p) || strings.IndexByte(`*?[\`, p[i]) >= 0 {
			return ""
		}
		if !slices.Contains(all, p[i]) {
			all = append(all, p[i])
		}
	}
	switch {
	case len(all) == 1:
		return string(all)
	case strings.ContainsAny(string(all), "]^-"): // which have a meaning between brackets
		return "?"
	}
	return "[" + string(all) + "]"
}
