package ft

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"unsafe"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/aggregate"
	"github.com/quorddb/quord/internal/redis/search/document"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// rowBytes is the memory of a row besides its part.
const rowBytes = int(unsafe.Sizeof(row{}))

// Merge returns the result for the parts of all tablets. Rows with the same key count once. The merge and the result take at most room
// bytes. Unless it is one of FT.AGGREGATE, the result refers to the parts.
func (c *Call) Merge(parts [][]byte, room int) (*Result, error) {
	switch c.command {
	case infoCommand:
		return c.mergeInfo(parts)
	case tagsCommand:
		return c.mergeTags(parts, room)
	case hybridCommand:
		return c.mergeHybrid(parts, room)
	}
	rows, total, err := c.candidates(parts, room)
	switch {
	case err != nil:
		return nil, err
	case c.command == searchCommand:
		return c.page(rows, total, room)
	}
	return c.runSteps(rows, total, room, nil)
}

// candidates is like collect. For KNN it returns only the nearest rows, in the order of their distances.
func (c *Call) candidates(parts [][]byte, room int) (rows []row, total int, err error) {
	rows, total, err = c.collect(parts, room)
	if nearest := c.query.Nearest; nearest != nil {
		slices.SortFunc(rows, func(a, b row) int {
			x, _ := a.head()
			y, _ := b.head()
			return cmp.Or(shard.Compare(&x.distance, &y.distance, false), bytes.Compare(a.key, b.key))
		})
		rows, total = rows[:min(len(rows), nearest.K)], min(total, nearest.K)
	}
	return rows, total, err
}

func noRoom(room int) error {
	return refuse("ERR the result would take more than %d bytes: ask for fewer rows, groups or fields (CONFIG SET %s)", room, eval.MemoryLimit)
}

// collect returns the rows of all parts in the order of their keys, and the number of the matches.
func (c *Call) collect(parts [][]byte, room int) (rows []row, total int, err error) {
	n := 0
	for _, part := range parts {
		matches, err := readRows(part, c.columns, func(row) { n++ })
		if err != nil {
			return nil, 0, err
		}
		total += matches
	}
	if n*rowBytes > room {
		return nil, 0, noRoom(room)
	}
	rows = make([]row, 0, n)
	for i, part := range parts {
		_, _ = readRows(part, c.columns, func(r row) { // the first pass has checked it
			r.part = int32(i)
			rows = append(rows, r)
		})
	}
	slices.SortFunc(rows, func(a, b row) int {
		if order := bytes.Compare(a.key, b.key); order != 0 {
			return order
		}
		return bytes.Compare(a.body, b.body) // so the order of the parts does not decide which one stays
	})
	rows = slices.CompactFunc(rows, func(a, b row) bool { return bytes.Equal(a.key, b.key) })
	return rows, total - (n - len(rows)), nil
}

// page sorts the rows of FT.SEARCH, and keeps those of its LIMIT.
func (c *Call) page(rows []row, total, room int) (*Result, error) {
	rows, err := c.sorted(rows, room)
	if err != nil {
		return nil, err
	}
	hits := &hits{Call: c, total: total, page: rows[min(c.offset, len(rows)):min(c.rows, len(rows))], taken: c.takenNames()}
	size := replyBytes
	for _, r := range hits.page {
		h, _ := r.head()
		size += replyBytes + len(r.key) + len(h.sortValue.Text)
		if !hits.eachField(r, func(name []byte, v shard.Value) { size += fieldBytes + len(name) + len(v.Text) }) {
			return nil, errDamaged
		}
		if size > room {
			return nil, noRoom(room)
		}
	}
	return &Result{hits: hits, bytes: size}, nil
}

// takenNames returns the position of each column by its name. Such a name hides the field of a hash.
func (c *Call) takenNames() map[string]int {
	taken := make(map[string]int, len(c.columns))
	for i := range c.columns {
		taken[c.columns[i].name] = i
	}
	return taken
}

// runSteps passes the rows through the steps of FT.AGGREGATE. Only FT.HYBRID needs scoreOf.
func (c *Call) runSteps(rows []row, total, room int, scoreOf func(row int, score hybridScore) aggregate.Value) (*Result, error) {
	names, positions, err := c.inputColumns(rows)
	if err != nil {
		return nil, err
	}
	values := make([]aggregate.Value, len(names))
	current := 0
	setValue := func(i int, v shard.Value) {
		if c.columns[i].origin == fromMerge {
			values[i] = scoreOf(current, c.columns[i].score)
		} else {
			values[i] = document.Operand(v)
		}
	}
	setField := func(name, content []byte) {
		if i := positions[string(name)]; i >= len(c.columns) {
			values[i] = aggregate.Text(string(content))
		}
	}
	c.plan.Powers = &aggregate.Powers{Exp: math.Exp, Log: math.Log, Log2: math.Log2, Pow: math.Pow} // only this node calculates the rows
	table, err := c.plan.Run(names, func(yield func([]aggregate.Value) bool) {
		for current = range rows {
			clear(values)
			if rows[current].each(len(c.columns), setValue, setField); !yield(values) {
				return
			}
		}
	}, room-rowBytes*cap(rows))
	switch {
	case errors.Is(err, aggregate.ErrNoRoom):
		return nil, noRoom(room)
	case err != nil:
		return nil, err
	case !c.plan.Grouped():
		table.Total += total - len(rows)
	}
	return &Result{table: table, bytes: replyBytes + table.Size}, nil
}

// inputColumns checks the rows, and returns the names of their columns, with the position of each. The fields that LOAD * has found follow
// the call's columns, in the order of their names.
func (c *Call) inputColumns(rows []row) (names []string, positions map[string]int, err error) {
	positions = c.takenNames()
	found := map[string]bool{}
	note := func(name, _ []byte) {
		if _, taken := positions[string(name)]; !taken && !found[string(name)] && len(found) <= MaxColumns {
			found[string(name)] = true
		}
	}
	for _, r := range rows {
		if !r.each(len(c.columns), func(int, shard.Value) {}, note) {
			return nil, nil, errDamaged
		}
	}
	if len(found) > MaxColumns {
		return nil, nil, refuse("ERR LOAD * finds more than %d different fields: name those that are needed", MaxColumns)
	}
	names = namesOf(c.columns)
	for _, name := range slices.Sorted(maps.Keys(found)) {
		positions[name], names = len(names), append(names, name)
	}
	return names, positions, nil
}
