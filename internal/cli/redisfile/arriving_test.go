package redisfile

import (
	"strings"
	"testing"
)

// The files of a node that was receiving slots are imported. A key that another node still served is named, so its old value overwrites nothing.
func TestSlotsThatWereMovingToValkey(t *testing.T) {
	const (
		move   = "\xf3\x03job\x02\x4b\xb8\x4d\x48\x05\x05" // of the slots 3000 to 3400, and 5. The key b has 3300
		keys   = "\x00\x01a\x011\x00\x01b\x011"
		begin  = "CLUSTER SYNCSLOTS ESTABLISH SOURCE node NAME job SLOTSRANGE 5 5 3000 3400"
		finish = "CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME "
	)
	file := func(records string) string {
		return strings.Replace(preamble("valkey-ver", "9.1.0", records), "REDIS0011", "VALKEY080", 1)
	}
	for text, moving := range map[string]bool{
		file(move + keys):                          true,
		file(move+keys) + commands(finish+"other"): true,
		file(move+keys) + commands(finish+"job"):   false,
		file(keys) + commands(begin):               true,
		file(keys) + commands(begin, finish+"job"): false,
	} {
		if got := replayed(t, text); len(got) != 2 || got["a"].Refused != nil || (got["b"].Refused != nil) != moving {
			t.Errorf("%q has %d keys: %+v and %+v", text, len(got), got["a"], got["b"])
		}
	}
	for _, damaged := range []string{file("\xf3\x01j\x01\x05\x04"), commands(begin + " 1 16384"), commands("CLUSTER NAME x"), commands("CLUSTER")} {
		if _, err := content(t, damaged); err == nil {
			t.Errorf("%q is accepted", damaged)
		}
	}
}
