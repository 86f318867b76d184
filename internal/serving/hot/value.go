package hot

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// value is the copy of a key's value. It is not changed once an entry has it.
type value struct {
	// sent is a time before the fetch was sent, on the monotonic clock. The copy has expired when life has passed since.
	sent, life time.Duration
	// refused is set instead of a copy if the value is too large.
	refused bool

	// time is the tablet's time at which the leader has read the value, in milliseconds since 1970.
	time     int64
	exists   bool
	record   record.Record
	elements elements
	size     int64 // of the memory, in bytes
}

const (
	// forever is longer than the age of any read.
	forever = 100 * 24 * time.Hour
	// valueBytes and elementBytes are the memory of a value and of an element, without their text.
	valueBytes, elementBytes = 256, 48
)

// answers reports whether the copy may answer a read that accepts an age.
func (v *value) answers(now, age time.Duration) bool {
	passed := now - v.sent
	return !v.refused && passed <= age && passed < v.life
}

// lifeOf returns how long a record certainly stays as it is after a tablet's time, on this node's monotonic clock. That time is
// rounded down. It may run a tenth faster than the leader's clock (tabletime.Slew), and that one 5 % faster than this node's.
func lifeOf(r *record.Record, at int64) time.Duration {
	due := r.DueAt()
	if due == 0 {
		return forever
	}
	left := min(max(due, at)-at-1, forever.Milliseconds())
	return time.Duration(left) * time.Millisecond * 5 / 6
}

// decodeValue decodes the reply to _value, and shares no memory with it. ok is false if the reply holds no value.
func decodeValue(reply []byte) (v *value, ok bool) {
	n, rest, err := resp.Elements(bytes.Clone(reply))
	v = &value{life: forever, exists: n > 1, size: valueBytes + int64(len(reply))}
	if err == nil {
		v.time, rest, err = resp.IntAt(rest)
	}
	bulk := func() (b []byte) {
		if err == nil {
			b, rest, err = resp.BulkAt(rest)
		}
		return b
	}
	if v.exists {
		stored := bulk()
		if err == nil {
			v.record, err = record.Decode(nil, stored)
		}
		v.life = lifeOf(&v.record, v.time)
	}
	for i := 2; i < n && err == nil; i += 2 {
		v.elements.sorted = append(v.elements.sorted, element{key: bulk(), value: bulk()})
	}
	if err != nil || len(rest) > 0 || v.time < 0 {
		return nil, false
	}
	slices.SortFunc(v.elements.sorted, func(a, b element) int { return bytes.Compare(a.key, b.key) })
	v.size += elementBytes * int64(cap(v.elements.sorted))
	return v, true
}

type element struct{ key, value []byte }

// elements implements collection.Elements. It leaves changes to the leader.
type elements struct {
	sorted []element
	view   *view // counts the work
}

func (l *elements) Put(_, _ []byte)         { panic(l.view.refuse()) }
func (l *elements) Grow(int)                { panic(l.view.refuse()) }
func (l *elements) Delete([]byte)           { panic(l.view.refuse()) }
func (l *elements) DeleteRange(_, _ []byte) { panic(l.view.refuse()) }

// search returns the position of the first element at or after a key.
func (l *elements) search(key []byte) (at int, found bool) {
	return slices.BinarySearchFunc(l.sorted, key, func(e element, key []byte) int { return bytes.Compare(e.key, key) })
}

// between returns the elements in [lower, upper). A nil upper means no bound.
func (l *elements) between(lower, upper []byte) []element {
	from, _ := l.search(lower)
	to := len(l.sorted)
	if upper != nil {
		to, _ = l.search(upper)
	}
	return l.sorted[from:max(from, to)]
}

// Get implements collection.Elements.
func (l *elements) Get(key []byte) (value []byte, ok bool) {
	at, ok := l.search(key)
	if ok {
		value = l.sorted[at].value
	}
	l.view.CountRead(len(value))
	return value, ok
}

// Scan implements collection.Elements.
func (l *elements) Scan(lower, upper []byte, fn func(key, value []byte) bool) {
	for _, e := range l.between(lower, upper) {
		l.view.CountRead(len(e.key) + len(e.value))
		if !fn(e.key, e.value) {
			return
		}
	}
}

// Descend implements collection.Elements.
func (l *elements) Descend(lower, upper []byte, fn func(key, value []byte) bool) {
	for _, e := range slices.Backward(l.between(lower, upper)) {
		l.view.CountRead(len(e.key) + len(e.value))
		if !fn(e.key, e.value) {
			return
		}
	}
}
