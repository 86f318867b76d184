package valuecache

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// slab holds the short pairs of one shard of the Cache. It has no pointer for a pair, so the garbage collector takes no time for
// millions of them. The lock of the shard guards it.
//
// Pairs are appended to chunks. No byte is written twice and no chunk is reused, so a reader may keep a value. A pair that is replaced or
// removed stays in its chunk as garbage. Only the oldest chunk is ever dropped, after the pairs that stay have been copied to the newest.
// So the order of the chunks is the clock of the CLOCK algorithm.
//
// A pair in a chunk, with little-endian integers:
//
//	length of the key (2 bytes)  length of the value (2)  spot of the previous pair of its chain (4)  key  value
//
// A chain links the pairs with the same first and third byte of the key: the kind of record and the low byte of its slot. A deleted range
// follows only the chains that may have its keys.
type slab struct {
	chunkBytes int // at most maxChunkBytes

	// cells finds the live pairs by linear probing. The invariant of memkey.Table holds.
	cells []slabCell
	len   int
	live  int // bytes of the live pairs

	chunks [][]byte // oldest first
	first  uint16   // number of chunks[0]; numbers wrap around
	// chains holds the newest pair of each chain, or nowhere, by the first and the third byte of the keys.
	chains [256]*[256]spot
}

// spot is the number of a chunk (high half) and an offset in it (low half).
type spot uint32

const nowhere = ^spot(0)

type slabCell struct {
	tag  uint32 // 0 if the cell is free; otherwise tagOf the key's hash, perhaps with usedBit
	spot spot
}

const (
	maxChunkBytes = 32 << 10
	// maxChunks is half of all numbers of chunks, so a link to a dropped chunk never names one that exists.
	maxChunks = 1<<15 - 1
	// maxSlabPair is the length of the longest key and value that a slab takes. It bounds the unused end of a chunk.
	maxSlabPair = 768
	pairHead    = 8
	minCells    = 8
	cellBytes   = 8
	// usedBit is set by a hit, and cleared when the pair gets its second chance.
	usedBit = 1
)

// tagOf returns the bits of a hash that a cell keeps. It is never 0.
func tagOf(hash uint64) uint32 { return uint32(hash>>32)&^usedBit | 2 }

// slabPair is the rest of a chunk from the beginning of a pair.
type slabPair []byte

func (p slabPair) keyEnd() int    { return pairHead + int(binary.LittleEndian.Uint16(p)) }
func (p slabPair) size() int      { return p.keyEnd() + int(binary.LittleEndian.Uint16(p[2:])) }
func (p slabPair) previous() spot { return spot(binary.LittleEndian.Uint32(p[4:])) }
func (p slabPair) key() []byte    { return p[pairHead:p.keyEnd()] }
func (p slabPair) value() []byte  { return p[p.keyEnd():p.size():p.size()] }

func (s *slab) at(where spot) slabPair { return s.chunks[uint16(where>>16)-s.first][uint16(where):] }

// holds reports whether a spot lies in a chunk that has not been dropped.
func (s *slab) holds(where spot) bool {
	return where != nowhere && int(uint16(where>>16)-s.first) < len(s.chunks)
}

// takes reports whether a pair is short enough. Then less than a quarter of a chunk stays unused, which is not wasteful.
func (s *slab) takes(key, value []byte) bool {
	return pairHead+len(key)+len(value) <= min(maxSlabPair, s.chunkBytes/4)
}

// bytes returns the memory of the slab.
func (s *slab) bytes() int64 { return int64(len(s.chunks)*s.chunkBytes + len(s.cells)*cellBytes) }

// growth returns by how many bytes the slab may grow with one more pair.
func (s *slab) growth() int64 {
	if s.crowded(s.len + 1) {
		return int64(s.chunkBytes + max(len(s.cells), minCells)*cellBytes)
	}
	return int64(s.chunkBytes)
}

// crowded reports whether the cells are too few for so many pairs.
func (s *slab) crowded(pairs int) bool { return 4*pairs > 3*len(s.cells) }

// wasteful reports whether more than a quarter of the chunks is garbage, apart from the first and the last.
func (s *slab) wasteful() bool { return (len(s.chunks)-2)*s.chunkBytes > s.live*4/3 }

func (s *slab) home(tag uint32) int {
	return int(uint64(tag&^usedBit) * uint64(len(s.cells)) >> 32)
}

func (s *slab) after(i int) int { return (i + 1) & (len(s.cells) - 1) }

// find returns the index of the cell of a key, or -1.
func (s *slab) find(key []byte, hash uint64) int {
	tag := tagOf(hash)
	for i := s.home(tag); s.len > 0 && s.cells[i].tag != 0; i = s.after(i) {
		if c := s.cells[i]; c.tag&^usedBit == tag && string(s.at(c.spot).key()) == string(key) {
			return i
		}
	}
	return -1
}

// cellOf returns the index of the cell of a pair, or -1 if the pair is garbage. It reads no other pair.
func (s *slab) cellOf(where spot, hash uint64) int {
	for i := s.home(tagOf(hash)); s.len > 0 && s.cells[i].tag != 0; i = s.after(i) {
		if s.cells[i].spot == where {
			return i
		}
	}
	return -1
}

// use returns the value of a cell, and earns it a second chance.
func (s *slab) use(i int) []byte {
	c := &s.cells[i]
	if c.tag&usedBit == 0 {
		c.tag |= usedBit
	}
	return s.at(c.spot).value()
}

// prefetchCell prefetches the cell at which find begins.
func (s *slab) prefetchCell(hash uint64) {
	if s.len > 0 {
		prefetch.Value(&s.cells[s.home(tagOf(hash))])
	}
}

// prefetchPair prefetches the beginning of the first pair with this hash, and reports whether there is one.
func (s *slab) prefetchPair(hash uint64) bool {
	const usualPair = 192
	tag := tagOf(hash)
	for i := s.home(tag); s.len > 0 && s.cells[i].tag != 0; i = s.after(i) {
		if c := s.cells[i]; c.tag&^usedBit == tag {
			p := s.at(c.spot)
			prefetch.Bytes(p[:min(len(p), usualPair)])
			return true
		}
	}
	return false
}

// add adds a copy of a pair whose key the slab does not have.
func (s *slab) add(hash uint64, key, value []byte) {
	if s.len++; s.crowded(s.len) {
		s.resize(max(2*len(s.cells), minCells))
	}
	s.place(slabCell{tagOf(hash), s.append(key, value)})
	s.live += pairHead + len(key) + len(value)
}

// replace gives the key of a cell a copy of another value.
func (s *slab) replace(i int, key, value []byte) {
	c := &s.cells[i]
	s.live += pairHead + len(key) + len(value) - s.at(c.spot).size()
	c.spot = s.append(key, value)
}

// remove removes the pair of a cell. Later cells move into the gap, unless their home is behind it.
func (s *slab) remove(gap int) {
	s.len, s.live = s.len-1, s.live-s.at(s.cells[gap].spot).size()
	for i, mask := s.after(gap), len(s.cells)-1; s.cells[i].tag != 0; i = s.after(i) {
		if (i-s.home(s.cells[i].tag))&mask >= (i-gap)&mask {
			s.cells[gap], gap = s.cells[i], i
		}
	}
	s.cells[gap] = slabCell{}
}

func (s *slab) resize(cells int) {
	old := s.cells
	s.cells = make([]slabCell, cells)
	for _, c := range old {
		if c.tag != 0 {
			s.place(c)
		}
	}
}

func (s *slab) place(c slabCell) {
	i := s.home(c.tag)
	for s.cells[i].tag != 0 {
		i = s.after(i)
	}
	s.cells[i] = c
}

// append writes a pair to the newest chunk, and returns its spot.
func (s *slab) append(key, value []byte) spot {
	last := len(s.chunks) - 1
	if last < 0 || len(s.chunks[last])+pairHead+len(key)+len(value) > s.chunkBytes {
		s.chunks, last = append(s.chunks, make([]byte, 0, s.chunkBytes)), last+1
	}
	b, chain := s.chunks[last], s.chainOf(key)
	where := spot(s.first+uint16(last))<<16 | spot(len(b))
	b = binary.LittleEndian.AppendUint64(b, uint64(len(key))|uint64(len(value))<<16|uint64(*chain)<<32)
	s.chunks[last], *chain = append(append(b, key...), value...), where
	return where
}

// chainOf returns the place in chains for a key.
func (s *slab) chainOf(key []byte) *spot {
	id := memkey.Bucket(key)
	kind := &s.chains[id>>16]
	if *kind == nil {
		*kind = (*[256]spot)(slices.Repeat([]spot{nowhere}, 256))
	}
	return &(*kind)[byte(id)]
}

// survivors says which live pairs of a dropped chunk stay in the slab.
type survivors int

const (
	allPairs  survivors = iota // to get rid of garbage
	usedPairs                  // they lose their usedBit
	noPairs
)

// dropOldest drops the oldest chunk. There must be one.
func (s *slab) dropOldest(stay survivors) {
	chunk := s.chunks[0]
	if len(s.chunks) == 1 && stay != noPairs {
		s.chunks = append(s.chunks, make([]byte, 0, s.chunkBytes)) // the survivors must not go to the dropped chunk
	}
	var hashes [32]uint64
	for at := 0; at < len(chunk); {
		n := 0
		for ahead := at; ahead < len(chunk) && n < len(hashes); n++ {
			p := slabPair(chunk[ahead:])
			hashes[n], ahead = memkey.Hash(p.key()), ahead+p.size()
			s.prefetchCell(hashes[n])
		}
		for _, hash := range hashes[:n] {
			where := spot(s.first)<<16 | spot(at)
			s.dropPair(where, hash, stay)
			at += s.at(where).size()
		}
	}
	s.chunks[0] = nil
	s.chunks, s.first = s.chunks[1:], s.first+1
	if s.len == 0 {
		*s = slab{chunkBytes: s.chunkBytes}
	} else if len(s.cells) > 8*s.len && len(s.cells) > minCells {
		s.resize(len(s.cells) / 2)
	}
}

// dropPair moves or removes a pair of the oldest chunk.
func (s *slab) dropPair(where spot, hash uint64, stay survivors) {
	p := s.at(where)
	if chain := s.chainOf(p.key()); *chain == where {
		*chain = nowhere
	}
	i := s.cellOf(where, hash)
	switch {
	case i < 0:
	case stay == allPairs:
		s.cells[i].spot = s.append(p.key(), p.value())
	case stay == usedPairs && s.cells[i].tag&usedBit != 0:
		s.cells[i] = slabCell{tagOf(hash), s.append(p.key(), p.value())}
	default:
		s.remove(i)
	}
}

// chainSet holds chains, by the same bytes as slab.chains.
type chainSet [256][256 / 64]uint64

// chainsOf returns the chains that may have keys of the ranges.
func chainsOf(lists [][]memkey.Range) *chainSet {
	set := new(chainSet)
	for _, list := range lists {
		for _, r := range list {
			first, last := memkey.Bucket(r.Lower), memkey.Bucket(r.Upper)
			for kind := first >> 16; kind <= last>>16; kind++ {
				from := max(first, kind<<16)
				for id := from; id <= min(last, kind<<16|0xffff, from+255); id++ {
					set[kind][byte(id)/64] |= 1 << (id % 64)
				}
			}
		}
	}
	return set
}

// removeIf removes the pairs of some chains whose keys match. It calls pause after each pair that it has looked at. Meanwhile the slab
// may be read, but not changed otherwise.
func (s *slab) removeIf(set *chainSet, matches func(key []byte) bool, pause func()) {
	for kind, chains := range &s.chains {
		if chains == nil {
			continue
		}
		for low, where := range chains {
			if set[kind][low/64]&(1<<(low%64)) == 0 {
				continue
			}
			for ; s.holds(where); where = s.at(where).previous() {
				if key := s.at(where).key(); matches(key) {
					if i := s.cellOf(where, memkey.Hash(key)); i >= 0 {
						s.remove(i)
					}
				}
				pause()
			}
		}
	}
}
