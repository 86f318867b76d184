package backlog

import (
	"cmp"
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/replica/txn"
)

// Kind is the kind of a record.
type Kind uint8

// The kinds of records.
const (
	// Changes has the commands of a log entry.
	Changes Kind = iota + 1
	// Carrier has the commands of a batch. Tablets lists the others that have prepared it.
	Carrier
	// Part stands for a batch whose commands another tablet has. Tablets has that one.
	Part
	// Split is the split of the tablet. Tablets has the new one.
	Split
	// Lost stands for changes that could not be recorded.
	Lost
)

// The bits beside the Kind of a piece: it is not the last one, and it has the field Prepared.
const hasMore, hasPrepared = 0x80, 0x40

// Record is a record, or one piece of it.
type Record struct {
	Index uint64
	Piece uint32
	Kind  Kind
	// More is set if another piece follows.
	More bool
	// offset is the size of all earlier records, also of those that are trimmed.
	offset uint64
	// Time and Layout are the tablet's time, and the version of its layout.
	Time    int64
	Layout  uint64
	Tablets []uint32
	Batch   txn.ID
	// Prepared is the time at which the tablet prepared the batch that it holds, or that this record finishes. It is 0 without
	// a batch, and before format.BatchMoments.
	Prepared int64
	// Commands are read with history.ReadCommand.
	Commands []byte
}

// Earliest returns a time before which no change of this record or a later one was acknowledged. A batch is acknowledged between its
// Prepare and its record, and a tablet without a majority writes that record much later.
func (r *Record) Earliest() int64 { return cmp.Or(r.Prepared, r.Time) }

// Prefix begins the stored keys.
const Prefix = 'f'

const keySize = 1 + 2 + 8 + 4

func appendKey(dst []byte, first uint16, index uint64, piece uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint16(append(dst, Prefix), first), index), piece)
}

func key(first uint16, index uint64, piece uint32) []byte {
	return appendKey(make([]byte, 0, keySize), first, index, piece)
}

// Range returns the bounds of the stored keys of the tablets with some slots.
func Range(slots slot.Range) [2][]byte {
	return [2][]byte{binary.BigEndian.AppendUint16([]byte{Prefix}, slots.First), binary.BigEndian.AppendUint16([]byte{Prefix}, slots.End)}
}

// stored returns the key and the sealed value of a piece, in one allocation.
func (r *Record) stored(first uint16) (key, value []byte) {
	b := appendKey(make([]byte, 0, keySize+1+(7+len(r.Tablets))*binary.MaxVarintLen64+len(r.Commands)+4), first, r.Index, r.Piece)
	kind := byte(r.Kind)
	if r.More {
		kind |= hasMore
	}
	if r.Prepared != 0 {
		kind |= hasPrepared
	}
	b = appendTablets(appendNumbers(append(b, kind), r.offset, uint64(r.Time), r.Layout), r.Tablets)
	if r.Kind == Carrier || r.Kind == Part {
		b = r.Batch.Append(b)
	}
	if r.Prepared != 0 {
		b = appendNumbers(b, uint64(r.Prepared))
	}
	b = append(b, r.Commands...)
	b = binary.BigEndian.AppendUint32(b, codec.Checksum(b))
	return b[:keySize:keySize], b[keySize:]
}

// decodeRecord decodes a piece from its stored key and its unsealed value, which it aliases.
func decodeRecord(key, value []byte) (_ Record, ok bool) {
	if len(key) != keySize {
		return Record{}, false
	}
	d := codec.NewReader(value)
	kind := d.Byte()
	r := Record{
		Index: binary.BigEndian.Uint64(key[3:]), Piece: binary.BigEndian.Uint32(key[11:]), Kind: Kind(kind &^ (hasMore | hasPrepared)), More: kind&hasMore != 0,
		offset: d.Uvarint(), Time: int64(d.Uvarint()), Layout: d.Uvarint(), Tablets: decodeTablets(&d),
	}
	if r.Kind == Carrier || r.Kind == Part {
		r.Batch = txn.DecodeID(&d)
	}
	if kind&hasPrepared != 0 {
		r.Prepared = int64(d.Uvarint())
	}
	r.Commands = d.Rest()
	return r, !d.Failed() && r.Kind >= Changes && r.Kind <= Lost && (r.Kind != Split || len(r.Tablets) == 1)
}

// pieceSize is the size from which a piece takes no further command.
const pieceSize = 256 << 10

// firstPiece returns the length of the commands that belong into one piece.
func firstPiece(commands []byte) int {
	if len(commands) <= pieceSize {
		return len(commands)
	}
	r := codec.NewReader(commands)
	for words := [][]byte(nil); len(commands)-len(r.Rest()) < pieceSize; {
		_, words = history.ReadCommand(&r, words[:0])
	}
	return len(commands) - len(r.Rest())
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func appendTablets(dst []byte, tablets []uint32) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(tablets)))
	for _, t := range tablets {
		dst = binary.AppendUvarint(dst, uint64(t))
	}
	return dst
}

func decodeTablets(r *codec.Reader) (tablets []uint32) {
	for range r.Count(1) {
		t := r.Uvarint32()
		if t >= slot.Count {
			r.Fail()
		}
		tablets = append(tablets, t)
	}
	return tablets
}

// Share is a tablet's part in the history of a batch. The coordinator sends it with the changes.
type Share struct {
	// History is that of the coordinator's tablet.
	History history.ID
	// The other fields are those of the record: its Kind is Carrier, Part or Lost.
	Kind     Kind
	Tablets  []uint32
	Commands []byte
}

// Append appends the encoded share.
func (s *Share) Append(dst []byte) []byte {
	return append(appendTablets(appendNumbers(dst, uint64(s.History), uint64(s.Kind)), s.Tablets), s.Commands...)
}

// RecordOf returns the record of a batch in the tablet with this state, from the encoded share that came with its changes. The
// coordinator may not have known of the tablet's history yet: the changes are then lost to readers.
func (s *State) RecordOf(batch txn.ID, share []byte) Record {
	d := codec.NewReader(share)
	id := history.ID(d.Uvarint())
	r := Record{Kind: Kind(d.Byte()), Tablets: decodeTablets(&d), Batch: batch, Commands: d.Rest()}
	if d.Failed() || id != s.ID || r.Kind != Carrier && r.Kind != Part {
		return Record{Kind: Lost}
	}
	return r
}
