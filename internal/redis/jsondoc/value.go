package jsondoc

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// These sizes in bytes are part of the format.
const (
	// maxText is the size of the longest value that is stored as its text.
	maxText = 4 << 10
	// pieceSize is the usual size of a piece.
	pieceSize = 1 << 10
)

// Value is a value of a document: a canonical text, or a reference to pieces. nil stands for no value. The methods that only read
// also take a text of any length.
type Value []byte

// Step leads from an object or an array to a child.
type Step struct {
	// Name is that of a member, as canonical text. It is nil for the element at Index.
	Name  []byte
	Index int
}

// referenceMark begins a reference. No text has this byte.
const referenceMark = 0

func (v Value) isReference() bool { return len(v) > 0 && v[0] == referenceMark }

// Kind returns the kind of the value, or 0 for nil.
func (v Value) Kind() jsontext.Kind {
	if v.isReference() {
		return jsontext.Kind(v[1])
	}
	return jsontext.KindOf(v)
}

// Size returns the length of the value's text in bytes.
func (v Value) Size() int {
	if v.isReference() {
		size, _ := binary.Uvarint(v[2:])
		return int(size)
	}
	return len(v)
}

// reference is a decoded reference.
type reference struct {
	kind         jsontext.Kind
	size, length int
	items        sequence // of an array or a string
	members      table    // of an object
}

func (v Value) reference() reference {
	in := codec.NewReader(v[2:])
	r := reference{kind: v.Kind(), size: int(in.Uvarint()), length: int(in.Uvarint())}
	if r.kind == jsontext.Object {
		r.members = table{number: in.Uvarint(), buckets: int(in.Uvarint()), weight: int(in.Uvarint()), serial: in.Uvarint()}
	} else {
		r.items = sequence{root: span{number: in.Uvarint(), count: int(in.Uvarint())}, height: int(in.Uvarint())}
	}
	return r
}

func (r *reference) encode() Value {
	v := appendUvarints(append(make(Value, 0, 24), referenceMark, byte(r.kind)), uint64(r.size), uint64(r.length))
	if t := &r.members; r.kind == jsontext.Object {
		return appendUvarints(v, t.number, uint64(t.buckets), uint64(t.weight), t.serial)
	}
	return appendUvarints(v, r.items.root.number, uint64(r.items.root.count), uint64(r.items.height))
}

// grow records that a container has gained children with so many bytes, apart from their commas. Both may be negative.
func (r *reference) grow(children, bytes int) {
	commas := max(r.length-1, 0)
	r.length += children
	r.size += bytes + max(r.length-1, 0) - commas
}

func appendUvarints(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// blobAt returns the blob at an offset of a piece, and the offset after it. The store has verified the checksum of the piece.
func blobAt(piece []byte, at int) (blob []byte, next int) {
	size, n := uint64(piece[at]), 1
	if size >= 0x80 {
		size, n = binary.Uvarint(piece[at:])
	}
	next = at + n + int(size)
	return piece[at+n : next], next
}
