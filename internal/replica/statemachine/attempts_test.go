package statemachine

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// The late write of a stalled node would replace what the tool has stored through another one.
func TestASupersededAttemptChangesNothing(t *testing.T) {
	c := newCarts(t)
	write := func(attempt uint32, text, want string) {
		t.Helper()
		cmd := line(text)
		cmd.Attempt = attempt
		sent, err := DecodeCommands(AppendCommands(nil, []request.Command{cmd}))
		if err != nil {
			t.Fatal(err)
		}
		if got := string(c.submit(sent...).Replies[0]); !strings.HasPrefix(got, want) {
			t.Fatalf("%s in attempt %d answers %q, want %s", text, attempt, got, want)
		}
	}
	c.lead(0, "_attempt restore 7;_attempt import 4294967039")
	write(7, "set k first", "+OK")
	c.lead(0, "_attempt restore 3")
	write(3, "set k second", "+OK")
	write(7, "del k", "-SUPERSEDED")
	write(8, "del k", "-SUPERSEDED")
	write(4294967039, "append k !", ":7")
	for i := range maxJobs - 1 {
		c.lead(0, fmt.Sprint("_attempt job", i, " ", 100+i))
	}
	write(4294967039, "del k", "-SUPERSEDED")
	write(3, "append k !", ":8")
}

// An entry looks an attempt up once. That must not let a write pass which follows the next attempt in the same entry.
func TestAnAttemptEndsWithinAnEntry(t *testing.T) {
	c := newCarts(t)
	c.lead(0, "_attempt restore 7")
	write := line("incr k")
	write.Attempt = 7
	got := c.submit(write, write, line("_attempt restore 3"), write).Replies
	if len(got) != 4 || string(got[1]) != ":2\r\n" || !bytes.HasPrefix(got[3], []byte("-SUPERSEDED")) {
		t.Errorf("the replies are %q", got)
	}
}

// A node may stall after it has checked the attempt of a FUNCTION LOAD, so the coordinator checks it again.
func TestTheCoordinatorRefusesASupersededAttempt(t *testing.T) {
	c := newCarts(t)
	c.lead(0, "_attempt import 7;_attempt import 3")
	for attempt, want := range map[uint32]string{7: "-SUPERSEDED", 3: "$1\r\nl"} {
		d := NewDraft(DraftConfig{Source: allSource{}, Store: c.store, Slots: slot.All, Format: format.Newest, MaxValue: 1000})
		load := words("_function", "load", "#!lua name=l\nredis.register_function('f', function() end)")
		load.Attempt = attempt
		if reply, _ := d.Evaluate(&load, Circumstances{}); !strings.HasPrefix(string(reply), want) || d.libraries != (attempt == 3) {
			t.Errorf("FUNCTION LOAD in attempt %d answers %q, want %q", attempt, reply, want)
		}
	}
}

// allSource is a Source without keys, for commands on all tablets.
type allSource struct{ timedSource }

func (allSource) UseAll() {}

// A restore goes on while its tablets are split.
func TestASplitKeepsTheAttempts(t *testing.T) {
	c := newCarts(t)
	c.lead(0, "_attempt restore 7")
	copies, damage, err := copiesOfMarks(c.store, 0, 8192)
	if len(copies) != 1 || !bytes.Equal(copies[0].Key, hintPrefix(8192, storedAttempts)) || damage != nil || err != nil {
		t.Errorf("the upper half gets %+v: %v, %v", copies, damage, err)
	}
}

// Two holders calculate different times. The SET would supersede the increment that its client has sent after it.
func TestTheStreamsOfANodeKeepTheirOrder(t *testing.T) {
	c := newCarts(t)
	s := stream(1)
	c.merge(500, s, hintsAt(102, "set c 0"))
	s.Serial++
	c.merge(600, s, hintsAt(100, "incr c"))
	if got := c.show("c"); got != "1" {
		t.Errorf("the counter is %s, want 1", got)
	}
}
