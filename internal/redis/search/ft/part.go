package ft

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// formatNumber is the first byte of every body that a leader sends. Raise it when older nodes cannot read a changed format.
const formatNumber = 1

const errDamaged refusal = "ERR internal error: a part of the result is damaged, or comes from a version that this node cannot read"

// openPart returns a reader of the bytes after the formatNumber.
func openPart(part []byte) codec.Reader {
	r := codec.NewReader(part)
	if r.Byte() != formatNumber {
		r.Fail()
	}
	return r
}

// readCount reads a number of documents or bytes. It is low enough that the sum of those of all tablets cannot overflow.
func readCount(r *codec.Reader) int {
	const most = 1 << 46
	n := r.Uvarint()
	if n > most {
		r.Fail()
		return 0
	}
	return int(n)
}

const (
	// lengthBytes is the size of the length of a row.
	lengthBytes = 4
	// writeWork is the time of writing a value without its bytes, in nanoseconds.
	writeWork = 30
)

// partWriter writes rows. Once they exceed its room, it only counts their bytes.
type partWriter struct {
	view       eval.View
	memory     eval.Memory
	out        []byte
	size, room int
	rowStart   int // the offset after the length of the current row
}

func newPartWriter(v eval.View, room int) *partWriter {
	return &partWriter{view: v, memory: v.Memory(), room: min(room, math.MaxInt32)}
}

func (w *partWriter) write(b []byte) {
	w.view.Spend(writeWork + len(b)/8)
	switch w.size += len(b); {
	case w.size > w.memory.Reply:
		const problem = "ERR the rows of one tablet would take more than %d bytes: ask for fewer rows or fields"
		must(refusal(w.memory.Named(fmt.Sprintf(problem, w.memory.Reply))))
	case w.size > w.room:
		w.view.Hold(-cap(w.out))
		w.out = nil
		return
	case w.size > cap(w.out):
		const least = 1 << 10
		capacity := min(max(w.size, 2*cap(w.out), least), w.room, w.memory.Reply)
		w.view.Hold(capacity - cap(w.out))
		w.out = append(make([]byte, 0, capacity), w.out...)
	}
	w.out = append(w.out, b...)
}

func (w *partWriter) number(n int) {
	var room [binary.MaxVarintLen64]byte
	w.write(binary.AppendUvarint(room[:0], uint64(n)))
}

func (w *partWriter) blob(b []byte) {
	w.number(len(b))
	w.write(b)
}

func (w *partWriter) header(total int, columns []column) {
	w.write([]byte{formatNumber})
	w.number(total)
	w.number(len(columns))
	for i := range columns {
		w.blob([]byte(columns[i].name))
	}
}

func (w *partWriter) value(v shard.Value) {
	var room [1 + 8]byte
	b := append(room[:0], byte(v.Kind))
	if v.Kind == shard.Number {
		b = binary.BigEndian.AppendUint64(b, math.Float64bits(v.Number))
	}
	if w.write(b); v.Kind == shard.Text {
		w.blob(v.Text)
	}
}

func (w *partWriter) beginRow(key []byte, h *rowHead) {
	w.blob(key)
	w.write(make([]byte, lengthBytes))
	w.rowStart = w.size
	w.value(h.distance)
	w.value(h.sortValue)
	w.value(h.score)
}

// field writes a further field of a hash.
func (w *partWriter) field(name, content []byte) {
	w.blob(name)
	w.blob(content)
}

func (w *partWriter) endRow() {
	if w.size <= w.room {
		binary.BigEndian.PutUint32(w.out[w.rowStart-lengthBytes:], uint32(w.size-w.rowStart))
	}
}

// end returns the part, or else the room that it needs.
func (w *partWriter) end() (part []byte, needs int) {
	if w.size > w.room {
		return nil, w.size
	}
	return w.out, 0
}

// row is a row within its part. body is all that follows its length.
type row struct {
	key, body []byte
	// part is the number of that part in a merge, and position that of the row in the part.
	part, position int32
}

// rowHead holds the values with which every row begins. Each is missing unless the command needs it.
type rowHead struct{ distance, sortValue, score shard.Value }

// readRows calls fn for each row of a part, which must have the given columns. It returns the number of matches.
func readRows(part []byte, columns []column, fn func(row)) (total int, err error) {
	r := openPart(part)
	total = readCount(&r)
	if r.Uvarint() != uint64(len(columns)) {
		r.Fail()
	}
	for i := range columns {
		if string(r.Blob()) != columns[i].name {
			r.Fail()
		}
	}
	for rows := 0; !r.Failed() && len(r.Rest()) > 0; rows++ {
		var length [lengthBytes]byte
		key := r.Blob()
		r.Fill(length[:])
		body := r.Bytes(uint64(binary.BigEndian.Uint32(length[:])))
		if r.Failed() || rows == total {
			return 0, errDamaged
		}
		fn(row{key: key, body: body, position: int32(rows)})
	}
	if r.Failed() {
		return 0, errDamaged
	}
	return total, nil
}

func readValue(r *codec.Reader) shard.Value {
	v := shard.Value{Kind: shard.Kind(r.Byte())}
	switch v.Kind {
	case shard.Number:
		v.Number = math.Float64frombits(r.Uint64())
	case shard.Text:
		v.Text = r.Blob()
	}
	if v.Kind > shard.Text || math.IsNaN(v.Number) {
		r.Fail()
		return shard.Value{}
	}
	return v
}

// head returns the first values of the row, and a reader of the others.
func (r row) head() (h rowHead, rest codec.Reader) {
	rest = codec.NewReader(r.body)
	h.distance, h.sortValue, h.score = readValue(&rest), readValue(&rest), readValue(&rest)
	return h, rest
}

// each calls value for each of so many columns, and field for each further field. It reports whether the row is well-formed.
func (r row) each(columns int, value func(column int, v shard.Value), field func(name, content []byte)) bool {
	_, rest := r.head()
	for i := range columns {
		value(i, readValue(&rest))
	}
	for !rest.Failed() && len(rest.Rest()) > 0 {
		field(rest.Blob(), rest.Blob())
	}
	return !rest.Failed()
}
