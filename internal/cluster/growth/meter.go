package growth

import (
	"cmp"
	"sync/atomic"
)

// Kind tells how a command uses several slots.
type Kind uint8

// The values of Kind.
const (
	// Joint commands always span.
	Joint Kind = iota
	// Divisible commands are MSET, DEL and UNLINK. They span while they are atomic across tablets.
	Divisible
	// Reading commands are transactions whose commands read one key each. They span only before format 3, which divides them.
	Reading
	kinds
)

const (
	// sampleEvery is the mean number of commands for each sample.
	sampleEvery = 32
	// maxCoordinated is about the most bytes that the coordinator reads or changes for one command.
	maxCoordinated = 64 << 20
)

// Meter counts the commands of a tablet on one node: each one that uses several slots, and samples of all. A race may lose a sample.
type Meter struct {
	several [kinds]atomic.Uint32
	origins [kinds]atomic.Uint64
	huge    atomic.Uint32 // a bit for each Kind
	samples atomic.Uint32
	// ballot holds the slot that leads among the samples in its upper half, and the lead in the other (Boyer and Moore, MJRTY, 1981).
	// The winner of one interval is the favourite of the next, whose samples are counted in hits.
	ballot, favourite, hits atomic.Uint32
}

// Several counts a command on several slots, which has read or changed so many bytes.
func (m *Meter) Several(k Kind, from Origins, bytes int) {
	m.several[k].Add(1)
	m.origins[k].Or(uint64(cmp.Or(from, Unrelated)))
	if bytes > maxCoordinated {
		m.huge.Or(1 << k)
	}
}

// Picks reports whether the command at a position of a request is a sample. seed differs between requests.
func Picks(seed uint64, position int) bool {
	const golden = 0x9e3779b97f4a7c15
	x := (seed + uint64(position)) * golden
	return (x^x>>32)*golden < 1<<64/sampleEvery
}

// Sample counts a command that Picks has picked. one is true if it has used exactly one slot.
func (m *Meter) Sample(slot uint16, one bool) {
	m.samples.Add(1)
	if !one {
		return
	}
	if m.favourite.Load() == uint32(slot) {
		m.hits.Add(1)
	}
	switch b := m.ballot.Load(); {
	case uint16(b) == 0:
		m.ballot.Store(uint32(slot)<<16 | 1)
	case uint16(b>>16) != slot:
		m.ballot.Store(b - 1)
	case uint16(b+1) != 0:
		m.ballot.Store(b + 1)
	}
}

// Rules tell which commands on several slots span, besides the Joint ones.
type Rules struct{ Divisible, Reading bool }

// take returns the counts since the last call, the origins of the spanning commands, and whether one was too large for the coordinator.
func (m *Meter) take(r Rules) (c Counts, from Origins, huge bool) {
	bits := m.huge.Swap(0)
	for k, spans := range [kinds]bool{Joint: true, Divisible: r.Divisible, Reading: r.Reading} {
		if n, origins := m.several[k].Swap(0), m.origins[k].Swap(0); spans {
			c.Spanning, from, huge = c.Spanning+uint64(n), from|Origins(origins), huge || bits&(1<<k) != 0
		}
	}
	c.Commands, c.OneSlot = uint64(m.samples.Swap(0))*sampleEvery, uint64(m.hits.Swap(0))*sampleEvery
	if b := m.ballot.Swap(0); uint16(b) > 0 {
		m.favourite.Store(b >> 16)
	}
	return c, from, huge
}
