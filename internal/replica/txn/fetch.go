package txn

import (
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// Fetch asks the leader of a tablet for data, and changes its reservation.
type Fetch struct {
	Batch   ID
	Reserve Reserve
	Wants   []Want
	// Share is nil, and not encoded, unless the batch is divided. The reply is then a Result.
	Share *Share
}

// Reserve says which writes a leader holds back for a batch. A reservation only prevents repetitions: safety never depends on it.
type Reserve uint8

// The values of Reserve.
const (
	// Release ends the reservation of the batch, if it has one.
	Release Reserve = iota
	// Keys adds the wanted keys to the reservation.
	Keys
	// Whole reserves all keys of the tablet.
	Whole
)

// Want names data that the coordinator needs.
type Want struct {
	Kind WantKind
	// For a Listing, the name of Key is a prefix.
	Key Key
	// Range, Descend and Bytes select elements: those at the beginning of the range, or at its end, with about this size. For a Record or
	// a Version, Bytes is 0, or the length of the longest value that is wanted with it.
	Range   Range
	Descend bool
	Bytes   uint32
}

// WantKind is the kind of a Want.
type WantKind uint8

// The kinds of wants.
const (
	// Record is the record of a key.
	Record WantKind = iota
	// Version is like Record, with the version also of an absent key.
	Version
	// Elements are elements of a key's collection, at least one.
	Elements
	// Neighbours is like Elements, but may end before the first one.
	Neighbours
	// Listing is like Elements for the keys of a database. The key of an element is a stored key without its first byte, and the value is
	// the record without value and elements. The value may be empty if the key lacks the prefix, so that the tablet need not read a long
	// record. A prefix needs format.MatchedScans.
	Listing
	// Watch is like Version, and answers a query about a watched key. The lower bound of the range is the encoded watch.Query, and the
	// value of the only element is the watch.Finding. It needs format.RememberedDeletions.
	Watch
)

// Append appends the encoded message.
func (f *Fetch) Append(dst []byte) []byte {
	dst = appendNumbers(f.Batch.Append(dst), uint64(f.Reserve), uint64(len(f.Wants)))
	for i := range f.Wants {
		w := &f.Wants[i]
		dst = w.Key.append(appendNumbers(dst, uint64(w.Kind)))
		dst = appendNumbers(w.Range.append(dst), bit(w.Descend), uint64(w.Bytes))
	}
	if f.Share != nil {
		return f.Share.append(dst)
	}
	return dst
}

// DecodeFetch decodes the output of Fetch.Append. Its Share aliases that.
func DecodeFetch(b []byte) (Fetch, error) {
	r := codec.NewReader(b)
	f := Fetch{Batch: DecodeID(&r), Reserve: Reserve(below(&r, uint64(Whole)+1))}
	f.Wants = decodeList(&r, func() Want {
		return Want{WantKind(below(&r, uint64(Watch)+1)), decodeKey(&r), decodeRange(&r), decodeBool(&r), r.Uvarint32()}
	})
	if len(r.Rest()) > 0 {
		f.Share = decodeShare(&r)
	}
	return f, end(&r)
}

// Basis is the part of a tablet's state on which all data of a batch depends.
type Basis struct {
	// End is the slot after the last one of the tablet, and Layout the version of its layout.
	End    uint16
	Layout uint64
	// Removed and TimeSets are those of statemachine.State.
	Removed, TimeSets uint64
}

func (b *Basis) append(dst []byte) []byte {
	return appendNumbers(dst, uint64(b.End), b.Layout, b.Removed, b.TimeSets)
}

func decodeBasis(r *codec.Reader) Basis {
	return Basis{decodeEnd(r), r.Uvarint(), r.Uvarint(), r.Uvarint()}
}

// Answer is the reply to a Fetch. It comes from the applied state of a replica that believes to lead. Prepare finds out whether it was
// current.
type Answer struct {
	Basis Basis
	// Time is the tablet time, and Applied the log index of the state.
	Time    int64
	Applied uint64
	// Finished is the highest serial number of a batch that the tablet has finished.
	Finished uint64
	// Room is the outcome that a write would get if it needed space.
	Room request.Outcome
	// Sizes has an element for each database if the whole tablet is reserved.
	Sizes []Size
	// Found answers the first wants, at least one.
	Found []Found
	// Format is the format of the tablet. It is 0, and not encoded, in a format without format.BatchFormats.
	Format format.Number
	// Micros is the tablet's latest answer to TIME. It is encoded only in a format with format.RisingTimes.
	Micros int64
}

// TabletFormat returns the format of the tablet that has answered.
func (a *Answer) TabletFormat() format.Number { return max(a.Format, format.Transactions.Since) }

// Size counts the keys of a database, and those of them with an expiry.
type Size struct{ Keys, Expiring uint64 }

// Found answers a Want.
type Found struct {
	// Record is nil if the tablet stores none, or if the want is for elements. It may have expired.
	Record *record.Record
	// Short is set if the Record lacks its value, which is longer than wanted. The indexes of these, if any, end the encoded Answer.
	Short bool
	// Version is that of the key. For an absent key it is 0, unless it was wanted.
	Version uint64
	// Elements are all elements in Range, in ascending order.
	Range    Range
	Elements []Element
}

// Append appends the encoded message.
func (a *Answer) Append(dst []byte) []byte {
	dst = appendNumbers(a.Basis.append(dst), uint64(a.Time), a.Applied, a.Finished, uint64(a.Room), uint64(len(a.Sizes)))
	for _, s := range a.Sizes {
		dst = appendNumbers(dst, s.Keys, s.Expiring)
	}
	dst = appendNumbers(slices.Grow(dst, a.size()), uint64(len(a.Found)))
	for i := range a.Found {
		f := &a.Found[i]
		dst = appendElements(f.Range.append(appendNumbers(appendRecord(dst, f.Record), f.Version)), f.Elements)
	}
	if a.Format != 0 {
		dst = appendNumbers(dst, uint64(a.Format))
		if a.Format.Has(format.RisingTimes) {
			dst = appendNumbers(dst, uint64(a.Micros))
		}
		for i := range a.Found {
			if a.Found[i].Short {
				dst = appendNumbers(dst, uint64(i))
			}
		}
	}
	return dst
}

// size returns about the size of the encoded elements.
func (a *Answer) size() (n int) {
	for i := range a.Found {
		for _, e := range a.Found[i].Elements {
			n += len(e.Key) + len(e.Value) + lengthBytes
		}
	}
	return n
}

// lengthBytes is enough for the lengths and the kind of most elements and edits.
const lengthBytes = 8

// DecodeAnswer decodes the output of Answer.Append, which it aliases.
func DecodeAnswer(b []byte) (Answer, error) {
	r := codec.NewReader(b)
	a := Answer{Basis: decodeBasis(&r), Time: int64(r.Uvarint()), Applied: r.Uvarint(), Finished: r.Uvarint(), Room: request.Outcome(below(&r, 256))}
	a.Sizes = decodeList(&r, func() Size { return Size{r.Uvarint(), r.Uvarint()} })
	a.Found = decodeList(&r, func() Found { return Found{decodeRecord(&r), false, r.Uvarint(), decodeRange(&r), decodeElements(&r)} })
	if len(r.Rest()) > 0 {
		if a.Format = format.Number(r.Uvarint32()); !a.Format.Has(format.BatchFormats) {
			r.Fail()
		}
		if a.Format.Has(format.RisingTimes) {
			a.Micros = int64(r.Uvarint())
		}
	}
	for len(r.Rest()) > 0 && !r.Failed() {
		if i := r.Uvarint(); i < uint64(len(a.Found)) && a.Found[i].Record != nil {
			a.Found[i].Short = true
		} else {
			r.Fail()
		}
	}
	return a, end(&r)
}
