package aggregate

import "github.com/quorddb/quord/internal/redis/resp"

// Table is the result of a run. It shares no memory with the rows that were given to Run, so a cursor can keep it.
type Table struct {
	// Columns lists the columns given to Run, or the keys and reducers of the last GROUPBY. The columns added by APPLY follow.
	Columns []string
	// Rows have one value for each column.
	Rows [][]Value
	// Total is the first number of a reply. It counts the input rows, or the groups of the last GROUPBY. A later FILTER lowers it; LIMIT
	// and MAX do not.
	Total int
	// Size is the number of bytes that the table has taken of the room. It covers the table's memory, and also all bytes of AppendRow for
	// all rows.
	Size int
}

// AppendRow appends the row with index i as a map of RESP3 from columns to values. It leaves out missing values.
func (t *Table) AppendRow(dst []byte, i int) []byte {
	present := 0
	for _, v := range t.Rows[i] {
		if v.kind() != missing {
			present++
		}
	}
	dst = resp.AppendMap(dst, present)
	for column, v := range t.Rows[i] {
		if v.kind() != missing {
			dst = v.AppendReply(resp.AppendBulk(dst, t.Columns[column]))
		}
	}
	return dst
}

// Bounds for the parts of a reply, besides the bytes of their strings.
const (
	headerSize = 16 // of a map or a name
	// scalarSize is the size of the longest number. It also covers a null, and the header of a string or a list.
	scalarSize = len("$20\r\n\r\n") + maxNumberBytes
)

// replySize returns a bound for the bytes that AppendRow needs for a row. Since each row repeats the names of the columns, these can be far
// more than its memory.
func (t *Table) replySize(row []Value) int {
	size := headerSize
	for column, v := range row {
		if v.kind() != missing {
			size += headerSize + len(t.Columns[column]) + scalarSize + len(v.text)
		}
		if v.kind() == list {
			size += v.length() * scalarSize
		}
	}
	return size
}

// collector is the last stage of a run. It puts the rows into the table.
type collector struct {
	*budget
	table *Table
}

func (c collector) push(row []Value) {
	if c.count(max(rowSize(row), c.table.replySize(row))) {
		c.table.Rows = append(c.table.Rows, cloneRow(row))
	}
}

func (c collector) flush() {
	for _, name := range c.table.Columns {
		c.count(valueSize + len(name))
	}
}

func (c collector) count(bytes int) bool {
	c.table.Size += bytes
	return c.hold(bytes)
}
