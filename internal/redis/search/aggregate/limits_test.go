package aggregate

import (
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var countingColumns = []string{"n", "s"}

// counting yields rows with the numbers from 0, and with the prefix and that number as a string. It uses one slice for all.
func counting(rows int, prefix string) iter.Seq[[]Value] {
	return func(yield func([]Value) bool) {
		row := make([]Value, 2)
		for n := range rows {
			row[0], row[1] = Number(float64(n)), Text(prefix+strconv.Itoa(n))
			if !yield(row) {
				return
			}
		}
	}
}

// Steps that keep little must work on any number of rows. Steps that keep much must fail before they take a node's memory.
func TestRoom(t *testing.T) {
	const rows, room = 2000, 100_000
	long := strings.Repeat("x", room/2)
	for _, c := range []struct {
		steps string
		want  error
	}{
		{"APPLY upper(@s) AS u APPLY split(@u) AS l FILTER @n<5", nil},
		{"SORTBY 2 @n DESC MAX 100", nil},
		{"SORTBY 1 @s MAX 400", nil},
		{"LIMIT 1990 9223372036854775807", nil},
		{"FILTER @n<5 SORTBY 1 @n LIMIT 0 9223372036854775807", nil},
		{"APPLY @n%7 AS k GROUPBY 1 @k REDUCE SUM 1 @n REDUCE TOLIST 1 @k", nil},
		{"LIMIT 0 150" + strings.Repeat(" GROUPBY 1 @s", 20), nil},
		{"", ErrNoRoom},
		{"SORTBY 1 @n LIMIT 1999 1", ErrNoRoom},
		{"GROUPBY 1 @n LIMIT 0 1", ErrNoRoom},
		{"GROUPBY 0 REDUCE COUNT_DISTINCT 1 @n", ErrNoRoom},
		{"GROUPBY 0 REDUCE TOLIST 1 @s LIMIT 0 0", ErrNoRoom},
		{"LIMIT 0 3 APPLY 1 AS " + long, ErrNoRoom},
		{"FILTER !upper(lower(upper('" + long + "')))", ErrNoRoom},
		{"FILTER !split('" + long + "')", ErrNoRoom},
		{"APPLY '" + long + "' AS a APPLY @a AS b APPLY @a AS c GROUPBY 3 @a @b @c FILTER 0", ErrNoRoom},
	} {
		_, err := mustParse(t, c.steps).Run(countingColumns, counting(rows, strings.Repeat("s", 50)), room)
		if !errors.Is(err, c.want) {
			t.Errorf("%.80s: got %v, want %v", c.steps, err, c.want)
		}
	}
}

// A short command must not occupy a processor for hours. Each case has few rows, and hides its work elsewhere.
func TestWork(t *testing.T) {
	const work = 100_000
	var spread, keys string
	for i := range 40 {
		spread += fmt.Sprintf("APPLY split('a,a') AS k%d ", i)
		keys += fmt.Sprintf(" @k%d", i)
	}
	for _, c := range []struct {
		steps  string
		prefix int // bytes of each string
		want   error
	}{
		{"FILTER @n+1 SORTBY 1 @s GROUPBY 1 @n REDUCE TOLIST 1 @s", 10, nil},
		{"FILTER " + strings.Repeat("1+", 1000) + "1", 0, ErrTooMuchWork},
		{spread + "GROUPBY 40" + keys, 0, ErrTooMuchWork},
		{"FILTER @s<@s", 20_000, ErrTooMuchWork},
		{"FILTER !startswith(@s,@s)", 20_000, ErrTooMuchWork},
		{"FILTER @s==1", 20_000, ErrTooMuchWork},
		{"FILTER !contains(@s,substr(@s,0,2000))", 4000, ErrTooMuchWork},
		{"FILTER 1e308%3e-300", 0, ErrTooMuchWork},
		{"FILTER '1e-320'+1", 0, ErrTooMuchWork},
		{"SORTBY 1 @s LIMIT 99 1", 4000, ErrTooMuchWork},
	} {
		b := budget{room: plenty, work: work}
		_, err := mustParse(t, c.steps).runWithin(countingColumns, counting(100, strings.Repeat("s", c.prefix)), b)
		if !errors.Is(err, c.want) {
			t.Errorf("%.80s: got %v, want %v", c.steps, err, c.want)
		}
	}
}

// A run that has failed must not go on decoding rows.
func TestAnErrorEndsTheInput(t *testing.T) {
	given := 0
	rows := func(yield func([]Value) bool) {
		for row := range counting(100, "") {
			given++
			if !yield(row) {
				return
			}
		}
	}
	table, err := mustParse(t, "FILTER `@n < 3 || 'x' + 1`").Run(countingColumns, rows, plenty)
	if table != nil || !errors.Is(err, errNotNumber) || given != 4 {
		t.Errorf("got %v, %v after %d rows", table, err, given)
	}
}

// Cursors are counted by the size of their tables. A table that kept the strings of its input alive would use far more.
func TestATableKeepsOnlyItsSize(t *testing.T) {
	live := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	const cut, noise = "APPLY substr(@s,-4,4) AS s ", 100_000
	for _, steps := range []string{cut, cut + "SORTBY 1 @s MAX 5000", cut + "GROUPBY 1 @s REDUCE TOLIST 1 @s"} {
		p, before := mustParse(t, steps), live()
		table, err := p.Run(countingColumns, counting(5000, strings.Repeat("s", 1000)), plenty)
		if err != nil {
			t.Fatal(err)
		}
		if used := live() - before; used > table.Size+noise {
			t.Errorf("%s: the table uses %d bytes, and has the size %d", steps, used, table.Size)
		}
		runtime.KeepAlive(table)
	}
}

// The caller may hand the same rows to another run, for example with more room.
func TestRunLeavesItsRowsAlone(t *testing.T) {
	values := []Value{Number(1), Text("a"), Number(2), Text("b")}
	before := slices.Clone(values)
	rows := slices.Values([][]Value{values[:2], values[2:]})
	table, err := mustParse(t, "APPLY @n*5 AS n APPLY 7 AS new").Run(countingColumns, rows, plenty)
	if err != nil {
		t.Fatal(err)
	}
	if got := showRows(table); got != "n=5 s=a new=7; n=10 s=b new=7" || !slices.Equal(values, before) {
		t.Errorf("got %s, and the input is now %v", got, values)
	}
}
