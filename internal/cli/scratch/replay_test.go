package scratch

import (
	"bytes"
	"testing"
)

// The source had forgotten the first message when its name came again. That must not stop a restore.
func TestReplayOfAMessageWhoseNameComesAgain(t *testing.T) {
	s, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, line := range []string{"XADD s 1000-0 f v", "XIDMPRECORD s p m 1000-0", "XADD s 900000-0 f v", "XIDMPRECORD s p m 900000-0"} {
		if err := s.Replay(0, bytes.Fields([]byte(line))); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.EndReplay(); err != nil {
		t.Fatal(err)
	}
	replies, err := s.Ask(t.Context(), 0, [][]any{{"XADD", "s", "IDMP", "p", "m", "*", "f", "v"}})
	if err != nil || replies[0] != "900000-0" {
		t.Errorf("a retry of the second message gets %v, %v", replies, err)
	}
}
