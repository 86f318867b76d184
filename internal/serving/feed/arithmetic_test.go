package feed_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/sim/mirror"
)

// An archive is replayed with the arithmetic of format 3. So a result that needs the wider integers is recorded as a value, also if the
// reply does not show it.
func TestWideArithmeticIsRecordedAsItsResult(t *testing.T) {
	s, replayed := newSource(t, slot.All), mirror.New(slot.All)
	s.do("json.set d $ [12345678901234567890,1]")
	s.replay(replayed)
	s.do("json.numincrby d .* 1")
	if got, d := strings.Join(s.replay(replayed), "; "), s.difference(replayed); strings.Contains(got, "NUMINCRBY") || d != "" {
		t.Errorf("it is recorded as %q. %s", got, d)
	}
}
