package journal

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// trailer says how far the journal reached at a write. It has a sector of its own behind the records. Their last sector may hold many
// syncs, so damage there also destroys the later records that prove the earlier ones durable.
type trailer struct {
	last    uint64 // the number of the last record of the write
	durable uint64 // the number of the last durable record before the write
}

const (
	trailerMagic = "QRDJTAIL"
	crcOfTrailer = 24
	trailerLen   = crcOfTrailer + 4
)

// put encodes t at the start of b. seed is that of the file.
func (t trailer) put(b []byte, seed uint32) {
	copy(b, trailerMagic)
	binary.LittleEndian.PutUint64(b[numberAt:], t.last)
	binary.LittleEndian.PutUint64(b[numberAt+8:], t.durable)
	binary.LittleEndian.PutUint32(b[crcOfTrailer:], codec.UpdateChecksum(seed, b[:crcOfTrailer]))
}

// decodeTrailer decodes the trailer at the start of b. seed is that of its file.
func decodeTrailer(b []byte, seed uint32) (t trailer, ok bool) {
	if len(b) < trailerLen || string(b[:len(trailerMagic)]) != trailerMagic ||
		binary.LittleEndian.Uint32(b[crcOfTrailer:]) != codec.UpdateChecksum(seed, b[:crcOfTrailer]) {
		return t, false
	}
	return trailer{last: binary.LittleEndian.Uint64(b[numberAt:]), durable: binary.LittleEndian.Uint64(b[numberAt+8:])}, true
}

// findTrailers searches the sectors behind the last valid record of a file, which ends at end. A crash may have left several trailers.
func (r *replayScan) findTrailers(b []byte, end int, seed uint32) {
	for at := wholeSectors(int64(end)); at < int64(len(b)); at += sectorBytes {
		t, ok := decodeTrailer(b[at:], seed)
		if ok && t.last > r.last {
			r.claimed, r.torn = max(r.claimed, t.durable), r.last+1
		}
	}
}

// wholeSectors rounds an offset up to the start of a sector.
func wholeSectors(offset int64) int64 { return (offset + sectorBytes - 1) &^ (sectorBytes - 1) }
