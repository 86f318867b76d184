package backlog

import (
	"errors"
	"math"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Query asks a tablet for its records from a piece on. It is the argument of the read _changes.
type Query struct {
	Tablet  uint32
	History history.ID
	Index   uint64
	Piece   uint32
	// Bytes is the size from which the page takes no further piece. It is at most MaxPage.
	Bytes uint32
	// Whole asks for the commands of the first piece, however large they are.
	Whole bool
}

// largePiece is the size of commands up to which a piece comes whole also in a smaller page. A page ends with the head of a larger one.
const largePiece = 64 << 10

// The ways in which a page ends.
const (
	endsTablet = iota
	endsWhole
	endsWithHead
)

// MaxPage bounds Query.Bytes.
const MaxPage = 1 << 20

// Command returns the read.
func (q Query) Command() request.Command {
	whole := uint64(0)
	if q.Whole {
		whole = 1
	}
	return request.NewCommand([]byte("_changes"), appendNumbers(nil, uint64(q.Tablet), uint64(q.History), q.Index, uint64(q.Piece), uint64(q.Bytes), whole))
}

// Page answers a Query. In the reply it is one string, in which each record is its stored key and its value, with their lengths.
type Page struct {
	// Time is a tablet time before which no write was acknowledged whose record is still to be written.
	Time int64
	// More is set if the tablet has further records.
	More bool
	// Head is set if the last piece is large, and lacks its commands. It implies More, and shares its byte.
	Head    bool
	Records []Record
}

// The errors of a tablet.
const (
	errOtherHistory = history.Gap + " the cursor belongs to an earlier history: that was switched off, or the cluster was recovered"
	errTrimmed      = history.Gap + " the changes after the cursor are trimmed: they were too old or too many, or a disk was almost full"
	// ErrOtherTablet is the text of the error for a Query that its sender has given to the tablet from before a split.
	ErrOtherTablet = "TRYAGAIN this node does not know of a split yet"
)

// Answer appends the reply to an encoded Query in the tablet with a first slot. time is Page.Time. The error is that of the store.
func Answer(store kv.Reader, first uint16, time int64, query, out []byte) ([]byte, error) {
	d := codec.NewReader(query)
	q := Query{d.Uvarint32(), history.ID(d.Uvarint()), d.Uvarint(), d.Uvarint32(), d.Uvarint32(), d.Uvarint() != 0}
	switch {
	case !d.Done():
		return resp.AppendError(out, "ERR the query for changes is damaged"), nil
	case q.Tablet != uint32(first):
		return resp.AppendError(out, ErrOtherTablet), nil
	}
	id, floor, err := readFloor(store, first)
	switch {
	case err != nil:
		return out, err
	case id != q.History:
		return resp.AppendError(out, errOtherHistory), nil
	case q.Index <= floor:
		return resp.AppendError(out, errTrimmed), nil
	}
	page := append(appendNumbers(nil, uint64(time)), endsTablet)
	end, size := len(page)-1, max(int(min(q.Bytes, MaxPage)), 1)
	var damage error
	err = store.Scan(key(first, q.Index, q.Piece), key(first, math.MaxUint64, 0), func(k, sealed []byte) bool {
		if len(page)-end > size {
			page[end] = endsWhole
			return false
		}
		var value []byte
		value, damage = kv.Unseal(k, sealed)
		if most := max(size, largePiece); len(value) > most && !q.Whole {
			if r, ok := decodeRecord(k, value); ok && len(r.Commands) > most {
				page[end], value = endsWithHead, value[:len(value)-len(r.Commands)]
			}
		}
		page, q.Whole = codec.AppendBlob(codec.AppendBlob(page, k), value), false
		return damage == nil && page[end] == endsTablet
	})
	return resp.AppendBulk(out, page), errors.Join(err, damage)
}

// readFloor returns the stored id of a tablet's history and its floor. Both are 0 while history is off.
func readFloor(store kv.Reader, first uint16) (id history.ID, floor uint64, err error) {
	k := key(first, 0, 0)
	b, err := store.Get(k)
	if errors.Is(err, kv.ErrNotFound) {
		return 0, 0, nil
	}
	if err == nil {
		b, err = kv.Unseal(k, b)
	}
	r := codec.NewReader(b)
	return history.ID(r.Uvarint()), r.Uvarint(), err
}

// ErrPage is returned for a reply that is no Page.
var ErrPage = errors.New("ERR internal error: a tablet has answered with damaged changes")

// ParsePage parses a reply that is no error. The result aliases it.
func ParsePage(reply []byte) (Page, error) {
	b, _, err := resp.BulkAt(reply)
	d := codec.NewReader(b)
	time, end := int64(d.Uvarint()), d.Byte()
	p := Page{Time: time, More: end != endsTablet, Head: end == endsWithHead}
	for len(d.Rest()) > 0 {
		r, ok := decodeRecord(d.Blob(), d.Blob())
		if !ok {
			d.Fail()
		}
		p.Records = append(p.Records, r)
	}
	if err != nil || d.Failed() || p.More && len(p.Records) == 0 {
		return Page{}, ErrPage
	}
	return p, nil
}
