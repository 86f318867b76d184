package worklog

import (
	"bytes"
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
)

func commandOf(line string) *eval.Command { return &eval.Command{Args: bytes.Fields([]byte(line))} }

// A command is blamed neither for the work of another one, nor for that of an earlier call.
func TestACommandHasOnlyItsOwnWork(t *testing.T) {
	var l Log
	l.Note(commandOf("SORT earlier"), 9*Least)
	begun := l.Count()
	l.Note(commandOf("SORT little"), Least-1)
	l.Note(commandOf("SORT twice"), 3*Least)
	l.Note(commandOf("SORT twice"), 2*Least)
	for line, want := range map[string]int64{"SORT earlier": 0, "SORT little": 0, "SORT twice": 3 * Least, "SORT twice ALPHA": 0, "twice SORT": 0} {
		if got := l.AppendSince(nil, begun).Find(commandOf(line), nil); got != want {
			t.Errorf("%s has the work %d, want %d", line, got, want)
		}
	}
	for i := range 2 * kept {
		l.Add(Entry{Hash(i), 1})
	}
	if all := l.AppendSince(nil, begun); len(all) != kept || all[0].Command != kept {
		t.Errorf("a full log has %d entries from %v on", len(all), all[0])
	}
}
