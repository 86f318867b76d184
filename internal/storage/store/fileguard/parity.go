package fileguard

import (
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

const (
	// sectorBytes is the unit in which a table is checked and restored.
	sectorBytes = 4 << 10
	// parityStripes is the number of adjacent sectors that can be restored together.
	parityStripes = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// parity is what restores a damaged sector of a file from the others.
type parity struct {
	size    int64
	stripes [parityStripes][sectorBytes]byte // the XOR of every second sector
	sums    []uint32                         // of each sector
}

// add appends bytes to the file that p describes.
func (p *parity) add(b []byte) {
	for len(b) > 0 {
		sector, at := p.size/sectorBytes, p.size%sectorBytes
		if at == 0 {
			p.sums = append(p.sums, 0)
		}
		stripe := p.stripes[sector%parityStripes][at:]
		n := subtle.XORBytes(stripe, stripe, b)
		p.sums[sector] = crc32.Update(p.sums[sector], castagnoli, b[:n])
		p.size, b = p.size+int64(n), b[n:]
	}
}

func (p *parity) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 8+parityStripes*sectorBytes+4*len(p.sums)+4), uint64(p.size))
	for i := range p.stripes {
		b = append(b, p.stripes[i][:]...)
	}
	for _, sum := range p.sums {
		b = binary.BigEndian.AppendUint32(b, sum)
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// anySize stands for the size that a parity names itself.
const anySize = -1

// decodeParity returns nil unless b is the intact parity of a file of this size.
func decodeParity(b []byte, size int64) *parity {
	end := len(b) - 4
	if size == anySize && end >= 8+parityStripes*sectorBytes {
		size = int64(binary.BigEndian.Uint64(b) & math.MaxInt64)
	}
	if int64(end) != 8+parityStripes*sectorBytes+4*((size+sectorBytes-1)/sectorBytes) || binary.BigEndian.Uint64(b) != uint64(size) ||
		binary.BigEndian.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return nil
	}
	p, rest := &parity{size: size}, b[8:end]
	for i := range p.stripes {
		rest = rest[copy(p.stripes[i][:], rest):]
	}
	for sum := range slices.Chunk(rest, 4) {
		p.sums = append(p.sums, binary.BigEndian.Uint32(sum))
	}
	return p
}

// errBeyondParity is returned for a file with two damaged sectors in one stripe.
var errBeyondParity = errors.New("more sectors are damaged than its parity can restore")

// restore reads the file, and returns the right content of its damaged sectors by their offsets. read returns false for a sector that
// the disk cannot read. It uses p up.
func (p *parity) restore(read func(sector []byte, offset int64) (bool, error)) (map[int64][]byte, error) {
	restored, buffer := map[int64][]byte{}, make([]byte, sectorBytes)
	var damaged [parityStripes]bool
	for i, sum := range p.sums {
		offset, stripe := int64(i)*sectorBytes, p.stripes[i%parityStripes][:]
		sector := buffer[:min(sectorBytes, p.size-offset)]
		switch readable, err := read(sector, offset); {
		case err != nil:
			return nil, err
		case readable && crc32.Checksum(sector, castagnoli) == sum:
			subtle.XORBytes(stripe, stripe, sector)
		case damaged[i%parityStripes]:
			return nil, errBeyondParity
		default:
			damaged[i%parityStripes], restored[offset] = true, stripe[:len(sector)]
		}
	}
	for offset, sector := range restored {
		if crc32.Checksum(sector, castagnoli) != p.sums[offset/sectorBytes] {
			return nil, fmt.Errorf("%w: the one at %d has a wrong checksum", errBeyondParity, offset)
		}
	}
	return restored, nil
}
