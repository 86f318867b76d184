package collection

import (
	"bytes"
	"encoding/binary"

	"github.com/quorddb/quord/internal/redis/record"
)

// Hash is a Map whose entries are fields with values, each of which may expire. An expired field counts as absent, but Len
// includes it until a log entry deletes it.
//
// The value of an entry begins with flags (1 byte). With flagFieldExpiry, the expiry follows (8 bytes, milliseconds since
// 1970, big endian). The other flags are reserved. A large hash has another element for each field with an expiry:
//
//	'x'  expiry (8 bytes)  field
//
// Record.PartsExpireAt is a lower bound for the earliest expiry of a field.
type Hash struct {
	entries Map
	key     []byte
	store   Store
	time    int64 // the result of now; 0 before its first call
	// Expired lists the fields that had already expired when they were set or deleted. It aliases the arguments of these calls.
	Expired [][]byte
}

const (
	flagFieldExpiry = 1

	// expiryElement begins the keys of the elements that order the fields by expiry.
	expiryElement = 'x'
)

// OpenHash returns the hash at key. ok is false if the key holds a value of another kind.
func OpenHash(s Store, key []byte) (h Hash, ok bool) {
	m, ok := OpenMap(s, key, record.Hash)
	return Hash{entries: m, key: key, store: s}, ok
}

// Len returns the number of fields.
func (h *Hash) Len() int { return h.entries.Len() }

// Save stores the changes.
func (h *Hash) Save() { h.entries.Save() }

// appendFieldHead appends the flags and the expiry of a field, which precede its value.
func appendFieldHead(dst []byte, expiry int64) []byte {
	if expiry == 0 {
		return append(dst, 0)
	}
	return binary.BigEndian.AppendUint64(append(dst, flagFieldExpiry), uint64(expiry))
}

// decodeField splits the value of an entry. expiry is 0 if there is none.
func decodeField(b []byte) (value []byte, expiry int64) {
	if len(b) == 0 {
		return nil, 0
	}
	if b[0]&flagFieldExpiry != 0 && len(b) >= 9 {
		return b[9:], int64(binary.BigEndian.Uint64(b[1:]))
	}
	return b[1:], 0
}

// now returns the time by which the fields expire.
func (h *Hash) now() int64 {
	if h.time == 0 {
		h.time = h.store.FieldTime(h.key)
	}
	return h.time
}

// live reports whether a field with this expiry exists. It tells the store about an expired one.
func (h *Hash) live(expiry int64) bool {
	if expiry == 0 || expiry > h.now() {
		return true
	}
	h.store.NoteExpired(h.key, expiry)
	return false
}

// Get returns the value of a field and its expiry, or 0. The value is valid until the hash changes.
func (h *Hash) Get(field []byte) (value []byte, expiry int64, ok bool) {
	b, found := h.entries.Get(field)
	if !found {
		return nil, 0, false
	}
	value, expiry = decodeField(b)
	if !h.live(expiry) {
		return nil, 0, false
	}
	return value, expiry, true
}

// Set stores the value of a field with an expiry; 0 means none. It reports whether the field is new. field and value must
// not alias a result of the hash.
func (h *Hash) Set(field, value []byte, expiry int64) (added bool) {
	h.entries.Stamp(field)
	return h.set(field, value, expiry)
}

// Edit is like Set for a value that follows from the old one, or stays.
func (h *Hash) Edit(field, value []byte, expiry int64) {
	h.store.Stamp(record.FieldEdited, h.key, field)
	h.set(field, value, expiry)
}

// set is like Set, without a stamp.
func (h *Hash) set(field, value []byte, expiry int64) (added bool) {
	var space [256]byte // for most values
	head := appendFieldHead(space[:0], expiry)
	r := &h.entries.record
	expired := false
	if r.PartsExpireAt != 0 { // otherwise no field has an expiry
		old, found := h.entries.Get(field)
		_, at := decodeField(old)
		expired = found && !h.live(at)
		h.dropExpiry(field, at)
	}
	if expired {
		h.Expired = append(h.Expired, field)
	}
	small := h.entries.large == nil
	added = h.entries.set(field, append(head, value...)) || expired
	if expiry != 0 && (r.PartsExpireAt == 0 || expiry < r.PartsExpireAt) {
		r.PartsExpireAt = expiry
	}
	switch {
	case h.entries.large == nil:
	case small && r.PartsExpireAt != 0:
		h.orderExpiries()
	case expiry != 0:
		h.entries.large.Put(expiryKey(expiry, field), nil)
	}
	return added
}

// orderExpiries adds the elements that order the fields by expiry to a hash that has just become large.
func (h *Hash) orderExpiries() {
	var keys [][]byte
	h.entries.Each(func(field, b []byte) bool {
		if _, expiry := decodeField(b); expiry != 0 {
			keys = append(keys, expiryKey(expiry, field))
		}
		return true
	})
	for _, k := range keys {
		h.entries.large.Put(k, nil)
	}
}

// Delete deletes a field, and reports whether there was one.
func (h *Hash) Delete(field []byte) bool {
	_, _, live := h.Get(field)
	if h.entries.record.PartsExpireAt != 0 {
		b, _ := h.entries.Get(field)
		_, expiry := decodeField(b)
		h.dropExpiry(field, expiry)
	}
	found := h.entries.Delete(field)
	if found && !live {
		h.Expired = append(h.Expired, field)
	}
	return found && live
}

func (h *Hash) dropExpiry(field []byte, expiry int64) {
	if expiry != 0 && h.entries.large != nil {
		h.entries.large.Delete(expiryKey(expiry, field))
	}
}

func expiryKey(at int64, field []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{expiryElement}, uint64(at)), field...)
}

// Each calls fn for each field until fn returns false. fn must not change the hash.
func (h *Hash) Each(fn func(field, value []byte, expiry int64) bool) {
	h.From(0, func(_ uint64, field, value []byte, expiry int64) bool { return fn(field, value, expiry) })
}

// From calls fn for the fields in the order of their positions; see Map.From.
func (h *Hash) From(position uint64, fn func(position uint64, field, value []byte, expiry int64) bool) {
	h.entries.From(position, func(position uint64, field, b []byte) bool {
		value, expiry := decodeField(b)
		return !h.live(expiry) || fn(position, field, value, expiry)
	})
}

// Random returns a field of a hash that has a live one; see Map.Random. In place of an expired field it returns the next live
// one.
func (h *Hash) Random(random func() uint64) (field, value []byte) {
	field, b := h.entries.Random(random)
	value, expiry := decodeField(b)
	if h.live(expiry) {
		return field, value
	}
	found := false
	take := func(_ uint64, f, v []byte, _ int64) bool {
		field, value, found = bytes.Clone(f), bytes.Clone(v), true
		return false
	}
	if h.entries.large != nil {
		h.From(record.HashOf(field), take)
	}
	if !found { // the positions wrap around
		h.From(0, take)
	}
	return field, value
}

// Live returns the number of fields that have not expired.
func (h *Hash) Live() int {
	now, live := h.now(), h.Len()
	if r := &h.entries.record; r.PartsExpireAt == 0 || r.PartsExpireAt > now {
		return live
	}
	last := int64(0)
	h.eachExpiry(func(_ []byte, expiry int64) bool {
		if expiry <= now {
			live--
			last = max(last, expiry)
		}
		return expiry <= now || h.entries.large == nil
	})
	if live < h.Len() {
		h.store.NoteExpired(h.key, last)
	}
	return live
}

// eachExpiry calls fn for each field with an expiry until fn returns false. Those of a large hash are in the order of their
// expiry.
func (h *Hash) eachExpiry(fn func(field []byte, expiry int64) bool) {
	if h.entries.large != nil {
		// It takes time to pass over deleted elements in the store.
		from := expiryKey(h.entries.record.PartsExpireAt, nil)
		h.entries.large.Scan(from, []byte{expiryElement + 1}, func(k, _ []byte) bool {
			return fn(k[9:], int64(binary.BigEndian.Uint64(k[1:])))
		})
		return
	}
	h.entries.Each(func(field, b []byte) bool {
		_, expiry := decodeField(b)
		return expiry == 0 || fn(field, expiry)
	})
}

// Backdate gives the earliest expiry to the fields that have expired by a time, so that they have by every clock.
func (h *Hash) Backdate(by int64) {
	var due [][]byte
	h.eachExpiry(func(field []byte, expiry int64) bool {
		if expiry <= by {
			due = append(due, bytes.Clone(field))
		}
		return expiry <= by || h.entries.large == nil
	})
	for _, field := range due {
		h.set(field, nil, 1)
	}
}

// ExpireFields deletes at most limit expired fields and returns their names.
func (h *Hash) ExpireFields(limit int) (expired [][]byte) {
	r, now := &h.entries.record, h.now()
	if r.PartsExpireAt == 0 || r.PartsExpireAt > now {
		return nil
	}
	next := int64(0)
	var due []int64
	h.eachExpiry(func(field []byte, expiry int64) bool {
		if expiry <= now && len(due) < limit {
			expired, due = append(expired, bytes.Clone(field)), append(due, expiry)
			return true
		}
		if next == 0 || expiry < next {
			next = expiry
		}
		return h.entries.large == nil // the next one of a large hash is the first
	})
	for i, field := range expired { // not with Delete, which would look up each three times
		h.dropExpiry(field, due[i])
		h.entries.Delete(field)
	}
	r.PartsExpireAt = next
	h.entries.changed = true
	return expired
}
