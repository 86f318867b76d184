package gen

import (
	"strings"
	"testing"
)

// Redis defines lexicographical ranges only if the scores rise with the members, so a spoilt ZADD must not mix them up.
func TestScoresOfTheOrderedSetRiseWithItsMembers(t *testing.T) {
	s, pairs := New(Config{Seed: 28122804, Group: "sorted-set"}), 0
	for range 50_000 {
		args := s.Next()
		for i := 2; i+1 < len(args) && lower(args[0]) == "zadd" && string(args[1]) == "k2ordered"; i += 2 {
			if pairs++; strings.Replace(string(args[i]), "0.", "e", 1) != string(args[i+1]) {
				t.Fatalf("%s has the score %s", args[i+1], args[i])
			}
		}
	}
	if pairs == 0 {
		t.Error("no member was added")
	}
}
