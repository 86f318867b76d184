package scratch

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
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

// A log entry ends early after much work or long replies. A restore must still execute each write once and in order.
func TestReplayOfCostlyWrites(t *testing.T) {
	for name, costly := range map[string]func(round int) [][]byte{
		"work": func(round int) [][]byte {
			words := bytes.Fields([]byte("SADD set"))
			for i := range 2000 {
				words = append(words, fmt.Append(nil, round*2000+i))
			}
			return words
		},
		"replies": func(round int) [][]byte {
			if round == 0 {
				return [][]byte{[]byte("SET"), []byte("long"), make([]byte, 200_000)}
			}
			return bytes.Fields([]byte("GETEX long PERSIST"))
		},
	} {
		s, err := Open()
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		want := ""
		for round := 0; round < 80 && err == nil; round++ {
			want += fmt.Sprint(round, ",")
			if err = s.Replay(0, costly(round)); err == nil {
				err = s.Replay(0, bytes.Fields(fmt.Append(nil, "APPEND order ", round, ",")))
			}
		}
		if err == nil {
			err = s.EndReplay()
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if s.index < 2 {
			t.Errorf("%s: no entry has ended early", name)
		}
		if replies, err := s.Ask(t.Context(), 0, [][]any{{"GET", "order"}}); err != nil || replies[0] != want {
			t.Errorf("%s: the writes have left %v, %v", name, replies, err)
		}
	}
}

// A cluster stores a restored stream in many parts, but its history has it as one RESTORE. So a replay must take a write that changes more than
// a cluster permits. A sorted set reaches that limit with the least work.
func TestReplayOfAWriteBeyondTheLimitsOfACluster(t *testing.T) {
	short.Skip(t, short.Size)
	const members = 1_100_000
	s, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	words := bytes.Fields([]byte("ZADD large"))
	for i := range members {
		number := fmt.Appendf(nil, "%07d", i)
		words = append(words, number, number)
	}
	if err := errors.Join(s.Replay(0, words), s.EndReplay()); err != nil {
		t.Fatal(err)
	}
	if replies, err := s.Ask(t.Context(), 0, [][]any{{"ZCARD", "large"}}); err != nil || replies[0] != int64(members) {
		t.Errorf("the set has %v members: %v", replies, err)
	}
}
