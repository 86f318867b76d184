package limits

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/quota"
)

// report is what a node tells the others about the tablets that it leads.
type report struct {
	// names is a hash of the keyspaces. Their keys depend on each other, so the parts count only at a node that has the same ones.
	names     uint64
	cluster   part // only with size and ranks
	keyspaces []part
}

// part is the part of a report for one limit.
type part struct {
	holding
	ranks []eviction.Rank
	// growth is by how much entries have changed the keyspace while the node led their tablets, since the node knows it.
	growth                  quota.Size
	hits, misses, evictions uint64
}

// holding is what some tablets hold of a keyspace.
type holding struct {
	size quota.Size
	// slots is the number of slots whose keys are counted. The size of other tablets is a lower bound.
	slots int64
	// fingerprint is the sum of fingerprintOf for these slots.
	fingerprint uint64
}

func (h holding) plus(o holding, factor int64) holding {
	return holding{h.size.Plus(o.size, factor), h.slots + factor*o.slots, h.fingerprint + uint64(factor)*o.fingerprint}
}

// whole reports whether each slot is counted exactly once.
func (h holding) whole() bool {
	return h.slots == slot.Count && h.fingerprint == fingerprintOf(slot.All)
}

// fingerprintOf returns a hash of slots. That of two neighbouring ranges together is the sum of theirs.
func fingerprintOf(r slot.Range) uint64 {
	hash := func(s uint16) uint64 {
		const golden = 0x9e3779b97f4a7c15
		x := (uint64(s) + 1) * golden
		x = (x ^ x>>32) * golden
		return x ^ x>>29
	}
	return hash(r.End) - hash(r.First)
}

func (r *report) append(dst []byte) []byte {
	dst = r.cluster.appendKeys(binary.BigEndian.AppendUint64(dst, r.names))
	dst = binary.AppendUvarint(dst, uint64(len(r.keyspaces)))
	for i := range r.keyspaces {
		p := &r.keyspaces[i]
		dst = binary.AppendUvarint(p.growth.Append(p.appendKeys(dst)), uint64(p.slots))
		dst = binary.BigEndian.AppendUint64(dst, p.fingerprint)
		dst = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, p.hits), p.misses), p.evictions)
	}
	return dst
}

func (p *part) appendKeys(dst []byte) []byte {
	dst = binary.AppendUvarint(p.size.Append(dst), uint64(len(p.ranks)))
	for i, rank := range p.ranks {
		if i > 0 {
			rank = p.ranks[i-1] - rank
		}
		dst = binary.AppendUvarint(dst, uint64(rank))
	}
	return dst
}

// decodeReport decodes the output of append. Later versions may add bytes at its end.
func decodeReport(b []byte) (out report, ok bool) {
	r := codec.NewReader(b)
	out.names = r.Uint64()
	out.cluster.decodeKeys(&r)
	n := r.Count(1)
	if n > slot.MaxKept {
		return report{}, false
	}
	out.keyspaces = make([]part, n)
	for i := range out.keyspaces {
		p := &out.keyspaces[i]
		p.decodeKeys(&r)
		p.growth, p.slots, p.fingerprint = quota.DecodeSize(&r), int64(r.Uvarint32()), r.Uint64()
		p.hits, p.misses, p.evictions = r.Uvarint(), r.Uvarint(), r.Uvarint()
	}
	return out, !r.Failed()
}

func (p *part) decodeKeys(r *codec.Reader) {
	p.size = quota.DecodeSize(r)
	n := r.Count(1)
	if n > eviction.MaxRanks || p.size != p.size.Floor() {
		r.Fail()
		return
	}
	for i := range n {
		rank := eviction.Rank(r.Uvarint())
		if i > 0 {
			rank = p.ranks[i-1] - rank
		}
		p.ranks = append(p.ranks, rank)
	}
}
