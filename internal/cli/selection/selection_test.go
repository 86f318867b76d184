package selection

import (
	"testing"

	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
)

// A copy finds each of its keys at the target again, and knows that it shares them with any other copy that has them. Otherwise it would
// overwrite keys without --replace, or leave deleted ones.
func FuzzChosenKeysAreFoundAgain(f *testing.F) {
	f.Add("user:[a-c]*", `old[*\\`, "user:b", "old*", "3=61,62")
	f.Add("", "{a}", "k", "{a}k", "")
	f.Fuzz(func(t *testing.T, match, prefix, name, otherMatch, area string) {
		s, other := Keys{Match: pattern.NewSet(match), IntoPrefix: prefix}, Keys{Match: pattern.NewSet(otherMatch)}
		if Area(area).Overlaps(s.Area()) != s.Area().Overlaps(Area(area)) {
			t.Errorf("only one of %q and %q overlaps the other", area, s.Area())
		}
		if len(prefix) > MaxPrefix || len(match+name+otherMatch) > 100 || name == "" || !s.Has(0, []byte(name)) {
			return
		}
		renamed := s.Rename(name)
		if !s.Covers(renamed) || !s.Covers(parts.StagingName(renamed)) || s.Original(renamed) != name {
			t.Errorf("%q does not belong to the copy", renamed)
		}
		if p := s.TargetPattern(); p != "" && !eval.Match([]byte(p), []byte(renamed)) {
			t.Errorf("%q does not match %q", renamed, p)
		}
		if other.Matches([]byte(renamed)) && !s.Area().Overlaps(other.Area()) {
			t.Errorf("%q lies in %q and in %q", renamed, s.Area(), other.Area())
		}
	})
}

// The copies of teams with their own prefixes or databases have nothing in common, so that none ends or supersedes another.
func TestTeamsAreApart(t *testing.T) {
	teams := []Keys{
		{Match: pattern.NewSet("a:*", "c:*"), Database: new(0)},
		{Match: pattern.NewSet("b:*")},
		{IntoPrefix: "d:"},
		{Match: pattern.NewSet("a:*"), IntoPrefix: "e:"},
		{Match: pattern.NewSet("a:*", "c:*"), Database: new(0), IntoDatabase: new(1)},
	}
	for i, one := range teams {
		for _, other := range teams[:i] {
			if one.Area().Overlaps(other.Area()) || one.Digest() == other.Digest() {
				t.Errorf("%q meets %q", one.Area(), other.Area())
			}
		}
		if one.All() || one.HasIndexes() || one.Covers("f:a:1") || !one.Area().Overlaps("") {
			t.Errorf("%q is taken for all keys, or for none", one.Area())
		}
	}
}
