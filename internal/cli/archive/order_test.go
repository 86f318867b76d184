package archive

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/redis/history"
)

func cursorOf(id history.ID, index uint64) history.Cursor {
	return history.Cursor{History: id, Tablets: []history.Position{{Index: index}}}
}

// The names of backups have the time of the machine that took them, which may be wrong, too.
func TestBackupsAreSortedByTheirCursors(t *testing.T) {
	bases := []base{{cursor: cursorOf(2, 5)}, {cursor: cursorOf(2, 7)}, {cursor: cursorOf(0, 1)}, {cursor: cursorOf(1, 90)}, {cursor: cursorOf(2, 6)}, {cursor: cursorOf(0, 2)}}
	sortBases(bases)
	got := ""
	for _, b := range bases {
		got += fmt.Sprint(b.cursor.Tablets[0].Index, " ")
	}
	if want := "7 6 1 90 5 2 "; got != want {
		t.Errorf("the order is %s, want %s", got, want)
	}
}

// Between two histories the time decides, unless the chains do. It is doubted if the logs disagree.
func TestTheOrderOfHistories(t *testing.T) {
	const present, former, unknown = 1, 2, 3
	for _, c := range []struct {
		id             history.ID
		index          uint64
		time           int64
		later, doubted bool
	}{
		{present, 9, 99, false, false},
		{present, 11, 1, true, false},
		{present, 10, 11, true, false},
		{former, 9, 99, false, false},
		{former, 11, 1, false, false},
		{former, 11, 99, false, true},
		{unknown, 11, 99, true, false},
		{unknown, 9, 1, false, false},
		{unknown, 9, 99, true, true},
		{unknown, 11, 1, false, true},
	} {
		o := order{former: []history.ID{former}}
		later := o.isLater(end{cursor: new(cursorOf(c.id, c.index)), time: c.time}, end{cursor: new(cursorOf(present, 10)), time: 10})
		if later != c.later || len(o.doubts) > 0 != c.doubted {
			t.Errorf("%+v: later is %v, with the doubts %q", c, later, o.doubts)
		}
	}
}
