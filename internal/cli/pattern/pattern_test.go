package pattern

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/redis/eval"
)

// A backup with several patterns would lack a chosen key that the server does not send.
func TestTheCoverMatchesAllChosenKeys(t *testing.T) {
	word := rapid.StringOfN(rapid.RuneFrom([]rune(`ab*?[]^-\é`)), 1, 4, -1)
	rapid.Check(t, func(t *rapid.T) {
		patterns := rapid.SliceOfN(word, 1, 3).Draw(t, "patterns")
		s := NewSet(patterns...)
		for _, name := range append(rapid.SliceOfN(word, 20, 20).Draw(t, "names"), patterns...) {
			if s.Matches([]byte(name)) && !eval.Match([]byte(s.Cover()), []byte(name)) {
				t.Fatalf("%q does not match %q", s.Cover(), name)
			}
		}
	})
	if got := NewSet("k:b*", "k:a1").Cover(); got != "k:[ab]*" {
		t.Errorf("the cover is %q", got)
	}
	if got := NewSet(strings.Repeat("a", eval.MaxPattern), strings.Repeat("b", eval.MaxPattern)).Cover(); len(got) > eval.MaxPattern {
		t.Errorf("no node takes a cover of %d bytes", len(got))
	}
}

// A typing error in one pattern is not hidden by the keys of another one.
func TestEachPatternWithoutAKeyIsNamed(t *testing.T) {
	s := NewSet("user:*", "user:7", "ordr:*")
	if !s.Choose([]byte("user:7")) || s.Choose([]byte("order:1")) {
		t.Error("other keys are chosen")
	}
	var log strings.Builder
	s.Warn(&log)
	s.Warn(&log)
	if want := "quord: warning: no key matches --match \"ordr:*\"\n"; log.String() != want {
		t.Errorf("got %q, want %q", &log, want)
	}
}

// --keep deletes only backups with the same text, also those of earlier releases.
func TestEqualSetsHaveOneText(t *testing.T) {
	for want, s := range map[string]*Set{"": NewSet(), `"a*"`: NewSet("a*", "a*"), `"a" or "b"`: NewSet("b", "a")} {
		if s.String() != want {
			t.Errorf("got %s, want %s", s, want)
		}
	}
}
