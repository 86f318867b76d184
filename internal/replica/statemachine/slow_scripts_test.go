package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

// A leader must know an expensive script when it comes again, by whichever way, and an operator wants its name.
func TestSlowScriptsAreRemembered(t *testing.T) {
	r := newScriptReplica(t, allSlots)
	var long LongValues
	r.applier = NewApplier(0, NewData(slot.All), r.store, &r.state, &long, nil)
	const text = "for i = 1, 300000 do end"
	sha := script.DigestOf(text).String()
	r.do("EVAL", text, "0")
	for _, again := range [][]string{{"EVALSHA", sha, "0"}, {"evalsha", strings.ToUpper(sha), "0"}} {
		if w := long.Weight([]request.Command{words(again...)}, format.Oldest); w < 1<<20 {
			t.Errorf("%q costs %d", again, w)
		}
	}
	if w := long.Weight([]request.Command{words("EVALSHA", script.DigestOf("").String(), "0")}, format.Oldest); w > 1000 {
		t.Errorf("another script costs %d", w)
	}
	now := r.state.Time
	if s := long.Scripts.Slowest(now); s.Name != sha || s.Work < 1<<20 {
		t.Errorf("the slowest script is %+v", s)
	}
	if s := long.Scripts.Slowest(now + 3_600_000); s.Work != 0 {
		t.Errorf("an hour later, the slowest script is %+v", s)
	}
}
