package jsondoc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// Store holds the pieces of one document. collection.Elements implements it.
type Store interface {
	// Get returns a piece, which stays valid until the store changes.
	Get(key []byte) (value []byte, ok bool)
	Put(key, value []byte)
	Delete(key []byte)
}

// Replica is a Store whose content must equal that of others. For it, a missing piece is damage like a wrong checksum, and no error of
// a command.
type Replica interface {
	// Missing reports a piece that must exist. It makes the result of the command invalid, and may panic to end the evaluation.
	Missing(key []byte)
}

// ErrDamaged is returned if the store lacks a piece.
var ErrDamaged = errors.New("a piece of the JSON document is missing")

// Document is a document during one command.
type Document struct {
	// Root is the whole value, or nil for a key that does not exist.
	Root Value
	// Meter counts the work.
	Meter *jsontext.Meter

	store        Store // nil if no stored piece is in use
	bytes, count int   // of all pieces
	last         uint64
	pieces       map[pieceID]piece // the pieces that the command has read or changed
	damaged      bool
}

// pieceID is the key of a piece: a number, and the index of a bucket.
type pieceID uint64

func idOf(number uint64, bucket int) pieceID { return pieceID(number<<20 | uint64(bucket)) }

func (id pieceID) key() []byte { return binary.BigEndian.AppendUint64(nil, uint64(id)) }

// piece holds the content of a piece in the store, and after the changes so far. nil means that it does not exist.
type piece struct{ stored, current []byte }

const (
	// pieceOverhead is about the size of a stored piece without its content: its key and its checksum.
	pieceOverhead = 17
	// pieceWork is the work of using a piece, and childWork that of visiting a child, without their bytes.
	pieceWork, childWork = 128, 16
	// fewPieces is the number of pieces up to which SetRoot deletes them one by one. A deleted range slows down later reads of the store.
	fewPieces = 64
)

// Open returns the document in the value of a record, which is nil for a new one. store is nil unless the record has elements.
func Open(record []byte, store Store, m *jsontext.Meter) Document {
	d := Document{Meter: m, store: store}
	in := codec.NewReader(record)
	if d.bytes = int(in.Uvarint()); d.bytes > 0 {
		d.count, d.last = int(in.Uvarint()), in.Uvarint()
	}
	d.Root = in.Rest()
	return d
}

// Err returns ErrDamaged or jsontext.ErrWork if the results so far are incomplete. The document must then not be saved.
func (d *Document) Err() error {
	if d.damaged {
		return ErrDamaged
	}
	return d.Meter.Err()
}

// SetRoot replaces the whole document.
func (d *Document) SetRoot(text []byte) {
	if d.count > fewPieces || len(text) <= maxText {
		*d = Document{Meter: d.Meter}
	} else {
		d.Drop(d.Root)
		d.last = 0 // the new pieces overwrite the old ones
	}
	d.Root = d.New(text)
}

// HasPieces reports whether the record of the document needs elements.
func (d *Document) HasPieces() bool { return d.Root.isReference() }

// Save stores the changed pieces, and returns the value of the record. It calls newStore if the document needs other elements than
// it had. The caller deletes the old elements then, and also if the document has no pieces any more.
func (d *Document) Save(newStore func() Store) []byte {
	if !d.HasPieces() {
		return append(append(make([]byte, 0, 1+len(d.Root)), 0), d.Root...)
	}
	if d.store == nil {
		d.store = newStore()
	}
	for _, id := range slices.Sorted(maps.Keys(d.pieces)) {
		switch p := d.pieces[id]; {
		case bytes.Equal(p.stored, p.current):
		case p.current == nil:
			d.store.Delete(id.key())
		default:
			d.store.Put(id.key(), p.current)
		}
	}
	return append(appendUvarints(make([]byte, 0, 48), uint64(d.bytes), uint64(d.count), d.last), d.Root...)
}

// Copy copies the pieces of the document in the value of a record. It follows the references, so deleted pieces cost nothing.
func Copy(record []byte, from, to Store) error {
	d := Open(record, from, &jsontext.Meter{Left: math.MaxInt64})
	d.Drop(d.Root) // reads each piece, and is never saved
	for _, id := range slices.Sorted(maps.Keys(d.pieces)) {
		if p := d.pieces[id]; p.stored != nil {
			to.Put(id.key(), p.stored)
		}
	}
	return d.Err()
}

// newNumber returns a number for a run or a table.
func (d *Document) newNumber() uint64 {
	d.last++
	return d.last
}

// read returns the content of a piece, which must not be modified.
func (d *Document) read(id pieceID) []byte {
	p, known := d.pieces[id]
	if !known {
		key := id.key()
		if p.stored, _ = d.store.Get(key); p.stored == nil {
			if r, ok := d.store.(Replica); ok {
				r.Missing(key)
			}
		}
		p.current = p.stored
		d.remember(id, p)
	}
	d.damaged = d.damaged || p.current == nil
	d.Meter.Spend(pieceWork + len(p.current))
	return p.current
}

// take deletes a piece and returns its content.
func (d *Document) take(id pieceID) []byte {
	content := d.read(id)
	d.bytes, d.count = d.bytes-len(content)-pieceOverhead, d.count-1
	d.remember(id, piece{stored: d.pieces[id].stored})
	return content
}

// write stores a piece that is new or was taken. content is not empty.
func (d *Document) write(id pieceID, content []byte) {
	d.Meter.Spend(pieceWork + len(content)/2)
	d.bytes, d.count = d.bytes+len(content)+pieceOverhead, d.count+1
	d.remember(id, piece{stored: d.pieces[id].stored, current: content})
}

func (d *Document) remember(id pieceID, p piece) {
	if d.pieces == nil {
		d.pieces = map[pieceID]piece{}
	}
	d.pieces[id] = p
}
