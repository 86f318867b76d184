package ft

import (
	"bytes"
	"math"
	"slices"
	"unsafe"

	"github.com/quorddb/quord/internal/redis/search/shard"
)

// For LIMIT 9000 10, each leader must send its first 9,010 rows, and the result has 10 of all these. So most rows come without their
// content: only with the key and the values that order them.

// Window holds the positions of the rows in a part that have their content: from First up to, but not including, End.
type Window struct{ First, End int }

// AllRows is the Window of all rows.
var AllRows = Window{0, math.MaxInt32}

// fewRows is the number of rows up to which a part has all content, whatever the Window. That saves most searches a second question. The
// number is part of the format of the parts.
const fewRows = 16

// in returns the window that applies to a part with so many rows.
func (w Window) in(rows int) Window {
	if rows <= fewRows {
		return AllRows
	}
	return w
}

func (w Window) has(position int) bool { return position >= w.First && position < w.End }

// with returns the least window that also has a position.
func (w Window) with(position int) Window {
	if w.End == w.First {
		return Window{position, position + 1}
	}
	return Window{min(w.First, position), max(w.End, position+1)}
}

// Paged reports whether it is worth asking for the rows of several tablets without their content first.
func (c *Call) Paged() bool {
	stored := slices.ContainsFunc(c.columns, func(c column) bool { return c.origin == fromStore && !c.sorts })
	nearest := c.query != nil && c.query.Nearest != nil && c.command == searchCommand // each leader may send k rows, regardless of LIMIT
	return (stored || c.allFields) && c.rows > 0 && c.rows != allRows && (c.rows > fewRows || nearest && c.query.Nearest.K > fewRows)
}

// Lacking returns a window for each part. It is empty if the part's rows in the result have their content, and otherwise it has all these
// rows. windows are those with which the parts were made. room is that of Merge.
func (c *Call) Lacking(parts [][]byte, windows []Window, room int) ([]Window, error) {
	rows, _, err := c.candidates(parts, room)
	if err == nil {
		rows, err = c.sorted(rows, room)
	}
	if err != nil {
		return nil, err
	}
	wanted, lacking := make([]Window, len(parts)), make([]Window, len(parts))
	page := rows[min(c.offset, len(rows)):min(c.rows, len(rows))]
	for _, r := range page {
		wanted[r.part] = wanted[r.part].with(int(r.position))
	}
	for i, w := range wanted {
		n := 0
		_, _ = readRows(parts[i], c.columns, func(row) { n++ }) // candidates has checked it
		if have := windows[i].in(n); w.End > w.First && (w.First < have.First || w.End > have.End) {
			lacking[i] = w
		}
	}
	return lacking, nil
}

// sorted returns rows in the order of FT.SEARCH, or in that of the first step of FT.AGGREGATE.
func (c *Call) sorted(rows []row, room int) ([]row, error) {
	type sortedRow struct {
		row
		values []shard.Value
	}
	width := len(c.order)
	if width == 0 { // the rows are in the order of their keys
		return rows, nil
	}
	if len(rows)*(int(unsafe.Sizeof(sortedRow{}))+width*int(unsafe.Sizeof(shard.Value{}))) > room {
		return nil, noRoom(room)
	}
	list, values := make([]sortedRow, len(rows)), make([]shard.Value, len(rows)*width)
	for i, r := range rows {
		list[i] = sortedRow{r, values[i*width:][:width]}
		c.readOrder(r, list[i].values)
	}
	slices.SortFunc(list, func(a, b sortedRow) int {
		for i := range c.order {
			if order := shard.Compare(&a.values[i], &b.values[i], c.order[i].descending); order != 0 {
				return order
			}
		}
		if c.keysDescend {
			a, b = b, a
		}
		return bytes.Compare(a.key, b.key)
	})
	for i := range list {
		rows[i] = list[i].row
	}
	return rows, nil
}

// readOrder reads the values of a row for each column of the order.
func (c *Call) readOrder(r row, values []shard.Value) {
	head, rest := r.head()
	if c.command == searchCommand {
		values[0] = head.sortValue
		return
	}
	for i := range c.columns {
		v := readValue(&rest)
		for j := range c.order {
			if c.columns[i].sorts && c.order[j].name == c.columns[i].name {
				values[j] = v
			}
		}
	}
}
