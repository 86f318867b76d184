package scratch

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

// A follower replays for months. It must not keep more messages of idempotent producers than its source, nor forget one too early.
func TestAReplayForgetsProducers(t *testing.T) {
	s, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	tracked := func(lines ...string) any {
		t.Helper()
		for _, line := range lines {
			if err := s.Replay(0, bytes.Fields([]byte(line))); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.EndReplay(); err != nil {
			t.Fatal(err)
		}
		replies, err := s.Ask(t.Context(), 0, [][]any{{"XINFO", "STREAM", "s"}})
		if err != nil {
			t.Fatal(err)
		}
		fields := replies[0].([]any)
		return fields[slices.Index(fields, any("pids-tracked"))+1]
	}
	var lines []string
	for second := range 2000 { // a new producer each second
		id := fmt.Sprint(1_700_000_000+second, "000-0")
		lines = append(lines, "XADD s MAXLEN 10 "+id+" f v", fmt.Sprint("XIDMPRECORD s producer", second, " m ", id))
	}
	if got := tracked(lines...); got != int64(100) {
		t.Errorf("the stream has %v producers, want those of the last 100 seconds", got)
	}
	// An ID may lie in the future. The messages before it have not expired for that.
	if got := tracked("DEL s", "XADD s 4102444800000-0 f v", "XIDMPRECORD s p m 4102444800000-0", "XADD s 5102444800000-0 f v"); got != int64(1) {
		t.Errorf("the stream has %v producers, want 1", got)
	}
}
