package scratch

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

// An archive of format 3 restores the rounded number that its cluster had. A file of Redis gets the integer of Redis.
func TestAReplayKeepsTheArithmeticOfFormat3(t *testing.T) {
	s, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	replay := func(line string) error { return s.Replay(0, bytes.Fields([]byte(line))) }
	if err := errors.Join(replay("JSON.SET d $ [12345678901234567890,12345678901234567890]"), replay("JSON.NUMINCRBY d $[0] 1"), s.EndReplay()); err != nil {
		t.Fatal(err)
	}
	got, err := s.Ask(t.Context(), 0, [][]any{{"JSON.NUMINCRBY", "d", "$[1]", 1}, {"JSON.GET", "d"}})
	if want := "[1.2345678901234567e19,12345678901234567891]"; err != nil || fmt.Sprint(got[1]) != want {
		t.Errorf("the replies are %v, %v; want the document %s", got, err, want)
	}
}
