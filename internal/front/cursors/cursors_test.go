package cursors

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// rows is a Result with a number of rows that are left. Its replies are the number of their rows and the cursor.
type rows struct{ left, bytes int }

func (r *rows) Bytes() int { return r.bytes }

func (r *rows) AppendNext(out []byte, _ bool, count, _ int, id uint64) ([]byte, bool) {
	count = min(count, r.left)
	r.left -= count
	return fmt.Appendf(out, "%d %d", count, id), r.left > 0
}

func owner(name string) Owner { return Owner{name, func() bool { return true }} }

// open opens a cursor of ada that returns two rows at a time, and may be idle for a minute.
func open(t *testing.T, table *Table, r rows) (id uint64) {
	t.Helper()
	reply, err := table.Open(nil, false, owner("ada"), &r, 2, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	id, _ = strconv.ParseUint(strings.Fields(string(reply))[1], 10, 64)
	return id
}

// wantRows reads a cursor. 0 rows stand for a cursor that the user does not have.
func wantRows(t *testing.T, table *Table, user string, id uint64, count, want int) {
	t.Helper()
	reply, found := table.Read(nil, false, user, id, count)
	if found != (want > 0) || found && string(reply) != fmt.Sprint(want, id) {
		t.Errorf("%s reads %q, %t, want %d rows", user, reply, found, want)
	}
}

// A client gets each row once, in pieces of the size that it has named last. Another user gets none.
func TestReading(t *testing.T) {
	table := New(100)
	defer table.Close()
	id := open(t, table, rows{left: 11})
	if id == 0 || id != uint64(float64(id)) {
		t.Errorf("JavaScript cannot use the id %d", id)
	}
	wantRows(t, table, "bob", id, 0, 0)
	if table.Delete("bob", id) {
		t.Error("bob has deleted the cursor of ada")
	}
	for _, read := range []struct{ count, want int }{{0, 2}, {3, 3}, {0, 3}, {0, 1}, {0, 0}} {
		wantRows(t, table, "ada", id, read.count, read.want)
	}
}

// Cursors that clients leave open cannot take more than their memory, and every way in which one ends gives its memory back.
func TestBudget(t *testing.T) {
	for name, end := range map[string]func(*Table, uint64){
		"read":    func(table *Table, id uint64) { table.Read(nil, false, "ada", id, 0) },
		"deleted": func(table *Table, id uint64) { table.Delete("ada", id) },
		"idle":    func(*Table, uint64) { time.Sleep(time.Minute + time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				table := New(100)
				defer table.Close()
				id := open(t, table, rows{left: 3, bytes: 60})
				reply, err := table.Open([]byte("earlier"), false, owner("bob"), &rows{left: 3, bytes: 41}, 2, time.Minute)
				if string(reply) != "earlier" || !strings.HasPrefix(fmt.Sprint(err), "OOM a cursor needs 41 bytes") {
					t.Errorf("beyond the limit: %q, %v", reply, err)
				}
				open(t, table, rows{left: 2, bytes: 1000}) // its first reply is its last
				end(table, id)
				open(t, table, rows{left: 3, bytes: 100})
			})
		})
	}
}

// Small results cannot make the table grow without a bound.
func TestNumberOfCursors(t *testing.T) {
	table := New(100)
	defer table.Close()
	for range MaxCursors {
		open(t, table, rows{left: 3})
	}
	if _, err := table.Open(nil, false, owner("ada"), &rows{left: 3}, 2, time.Minute); err == nil {
		t.Errorf("a node has more than %d cursors", MaxCursors)
	}
}

// MAXIDLE counts from the latest read, so a slow reader keeps its cursor.
func TestIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := New(100)
		id := open(t, table, rows{left: 100})
		for range 3 {
			time.Sleep(59 * time.Second)
			wantRows(t, table, "ada", id, 0, 2)
		}
		time.Sleep(61 * time.Second)
		wantRows(t, table, "ada", id, 0, 0)
	})
}
