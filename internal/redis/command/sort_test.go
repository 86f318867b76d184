package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// SORT must not take a key of another tablet for a missing one, and must end before it stops other clients.
func TestSortHasLimits(t *testing.T) {
	v := &memview.View{}
	ask := func(line string) string { return run(v, words(line)) }
	ask("RPUSH l 2 1")
	ask("SET w1 5")
	v.Elsewhere = func(key []byte) bool { return string(key) == "w2" }
	const elsewhere = "-CROSSSLOT SORT needs the key 'w2', which is in another tablet than the one to sort\r\n"
	for _, line := range []string{"SORT l BY w*", "SORT_RO l BY w*", "SORT l GET w*", "SORT l GET w* STORE x", "SORT l BY w*->f"} {
		if got := ask(line); got != elsewhere {
			t.Errorf("%s: %q", line, got)
		}
	}
	if got := ask("EXISTS x"); got != ":0\r\n" {
		t.Errorf("the failed SORT has stored something: %q", got)
	}
	ask("RPUSH many" + strings.Repeat(" 1", 1_500_000))
	if got := ask("SORT many LIMIT 0 1"); got != "-ERR these are too many elements to sort at once\r\n" {
		t.Errorf("SORT of many elements: %.80q", got)
	}
}
