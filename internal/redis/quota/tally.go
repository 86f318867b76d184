package quota

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
)

// Tally holds the sizes of a tablet's keys with some prefixes. nil has no prefixes; only Count and Append must not be called for it.
type Tally struct {
	rows []row  // in the order of slot.Keyspace.Compare
	undo []undo // of the current entry
}

// row is the part of one prefix.
type row struct {
	prefix slot.Keyspace
	since  uint64 // the log index at which all began
	// all has the whole sizes if complete is set.
	complete bool
	all      changes
	// upper has the changes in the upper half of the slots, while a split is prepared.
	upper changes
}

// undo holds the numbers of a row and a database before a change.
type undo struct {
	row                      *row
	db                       record.Database
	all, upper               Size
	allCleared, upperCleared uint16
}

func (t *Tally) save(r *row, db record.Database) {
	t.undo = append(t.undo, undo{r, db, r.all.sizes[db], r.upper.sizes[db], r.all.cleared, r.upper.cleared})
}

// Count notes the change of a key. upper is set if it is in the upper half of a tablet whose split is prepared.
func (t *Tally) Count(db record.Database, key []byte, by Size, upper bool) {
	for i := range t.rows {
		r := &t.rows[i]
		if !r.prefix.Holds(0, key) {
			continue
		}
		t.save(r, db)
		r.all.sizes[db] = r.all.sizes[db].Plus(by, 1)
		if upper {
			r.upper.sizes[db] = r.upper.sizes[db].Plus(by, 1)
		}
	}
}

// Clear notes that all keys of a database are deleted.
func (t *Tally) Clear(db record.Database) {
	for i := 0; t != nil && i < len(t.rows); i++ {
		r := &t.rows[i]
		t.save(r, db)
		r.all.sizes[db], r.upper.sizes[db] = Size{}, Size{}
		r.all.cleared |= 1 << db
		r.upper.cleared |= 1 << db
	}
}

// Settle makes all changes final.
func (t *Tally) Settle() {
	if t != nil {
		t.undo = t.undo[:0]
	}
}

// Mark returns a point for Rollback, which is valid until Settle.
func (t *Tally) Mark() int {
	if t == nil {
		return 0
	}
	return len(t.undo)
}

// Rollback undoes the calls of Count and Clear since a Mark.
func (t *Tally) Rollback(mark int) {
	if t == nil {
		return
	}
	for _, u := range slices.Backward(t.undo[mark:]) {
		r := u.row
		r.all.sizes[u.db], r.upper.sizes[u.db], r.all.cleared, r.upper.cleared = u.all, u.upper, u.allCleared, u.upperCleared
	}
	t.undo = t.undo[:mark]
}

func (t *Tally) find(prefix slot.Keyspace) *row {
	if t == nil {
		return nil
	}
	for i := range t.rows {
		if t.rows[i].prefix == prefix {
			return &t.rows[i]
		}
	}
	return nil
}

// Of returns the sizes of all keys with a prefix. Unless complete is set, they are only the changes since the log index since. For a
// prefix that the tally lacks, they are nil. The caller must not modify them.
func (t *Tally) Of(prefix slot.Keyspace) (s *Sizes, since uint64, complete bool) {
	if r := t.find(prefix); r != nil {
		return &r.all.sizes, r.since, r.complete
	}
	return nil, 0, false
}

// Differs reports whether the tally has other prefixes than these.
func (t *Tally) Differs(prefixes []slot.Keyspace) bool {
	if t == nil {
		return len(prefixes) > 0
	}
	same := len(t.rows) == len(prefixes)
	for i := 0; same && i < len(prefixes); i++ {
		same = t.rows[i].prefix == prefixes[i]
	}
	return !same
}

// Complete reports whether no prefix needs a Census.
func (t *Tally) Complete() bool {
	for i := 0; t != nil && i < len(t.rows); i++ {
		if !t.rows[i].complete {
			return false
		}
	}
	return true
}

// Order changes a Tally.
type Order struct {
	// Prefixes replace those of the tally.
	Prefixes []slot.Keyspace
	// Found completes the sizes of prefixes.
	Found Found
}

// Append appends the encoded order.
func (o *Order) Append(dst []byte) []byte {
	return o.Found.Append(slot.AppendKept(dst, o.Prefixes))
}

// DecodeOrder decodes the output of Append. The caller checks r for a failure.
func DecodeOrder(r *codec.Reader) Order {
	o := Order{Prefixes: slot.DecodeKept(r), Found: DecodeFound(r)}
	if slices.ContainsFunc(o.Prefixes, func(k slot.Keyspace) bool { return k.Prefix == "" }) {
		r.Fail()
	}
	return o
}

// With returns the tally after the order at a log index. t must not be used again. empty is set if the tablet has no keys.
func (t *Tally) With(o *Order, index uint64, empty bool) *Tally {
	if t.Differs(o.Prefixes) {
		if len(o.Prefixes) == 0 {
			return nil
		}
		next := new(Tally)
		for _, prefix := range o.Prefixes {
			r := t.find(prefix)
			if r == nil {
				r = &row{prefix: prefix, since: index, complete: empty}
			}
			next.rows = append(next.rows, *r)
		}
		t = next
	}
	for i := 0; t != nil && i < len(t.rows); i++ {
		r := &t.rows[i]
		if before := o.Found.of(r); before != nil && !r.complete {
			r.all, r.complete = r.all.after(before), true
		}
	}
	return t
}

// BeginSplit is called when the changes of the upper half begin to be counted.
func (t *Tally) BeginSplit() {
	for i := 0; t != nil && i < len(t.rows); i++ {
		t.rows[i].upper = changes{}
	}
}

// Split returns the tallies of both halves of a tablet that is split at a log index. found is the result of an UpperCensus
// since the latest BeginSplit. A prefix whose sizes do not follow from that has to be counted again.
func (t *Tally) Split(found Found, index uint64) (lower, upper *Tally) {
	if t == nil {
		return nil, nil
	}
	lower, upper = new(Tally), new(Tally)
	for i := range t.rows {
		r := &t.rows[i]
		low := row{prefix: r.prefix, since: index}
		up := low
		if before := found.of(r); before != nil && r.complete {
			up.all, low.all.sizes = r.upper.after(before), r.all.sizes
			low.all.sizes.Add(&up.all.sizes, -1)
			low.complete, up.complete = true, true
		}
		lower.rows, upper.rows = append(lower.rows, low), append(upper.rows, up)
	}
	return lower, upper
}

// Append appends the encoded tally.
func (t *Tally) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(t.rows)))
	for i := range t.rows {
		r := &t.rows[i]
		dst = append(r.appendName(dst), 0)
		if r.complete {
			dst[len(dst)-1] = 1
		}
		dst = r.upper.append(r.all.append(dst))
	}
	return dst
}

// appendName appends what tells the row from all others, also from earlier ones of its prefix.
func (r *row) appendName(dst []byte) []byte {
	dst = append(binary.AppendUvarint(dst, uint64(len(r.prefix.Prefix))), r.prefix.Prefix...)
	return binary.AppendUvarint(dst, r.since)
}

// decodeRows decodes a number of rows, and of each its name. rest decodes what follows that.
func decodeRows(r *codec.Reader, rest func(*row)) []row {
	n := r.Count(4)
	if n > slot.MaxKept {
		r.Fail()
		return nil
	}
	var rows []row
	for i := range n {
		rows = append(rows, row{prefix: slot.Keyspace{Prefix: string(r.Blob())}, since: r.Uvarint()})
		if rest(&rows[i]); rows[i].prefix.Prefix == "" || i > 0 && rows[i-1].prefix.Compare(rows[i].prefix) >= 0 {
			r.Fail()
		}
	}
	return rows
}

// DecodeTally decodes the output of Append. The caller checks r for a failure.
func DecodeTally(r *codec.Reader) *Tally {
	t := new(Tally)
	t.rows = decodeRows(r, func(into *row) {
		complete := r.Byte()
		if into.complete = complete == 1; complete > 1 {
			r.Fail()
		}
		into.all.decode(r)
		into.upper.decode(r)
	})
	if len(t.rows) == 0 {
		r.Fail()
	}
	return t
}
