package survey

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
)

// Load is the size of a tablet, and how much it is used.
type Load struct {
	Keys  uint64
	Bytes uint64 // of the keys with their values
	// Reads is the number of keys that reads look up in a second, Writes the number of commands that write.
	Reads, Writes uint64
	// Processor is about the part of one processor that the tablet takes on the worker of its leader, in percent.
	Processor uint64
	// Split is the progress of a split of the tablet. While it is Counting, Counted is about the number of keys counted.
	Split   SplitStep
	Counted uint64
}

// SplitStep is the progress of a split.
type SplitStep uint8

// The steps of a split.
const (
	NoSplit SplitStep = iota
	MovingElements
	Counting
	AwaitingReplicas
	Dividing
)

// String describes the step to operators.
func (s SplitStep) String() string {
	switch s {
	case NoSplit:
		return "no split"
	case MovingElements:
		return "moving the elements of renamed collections to the slots of their keys"
	case Counting:
		return "counting the keys of the upper half"
	case AwaitingReplicas:
		return "waiting until its replicas have changed"
	}
	return "dividing the slots"
}

// Add adds the numbers of another tablet.
func (l *Load) Add(o *Load) {
	l.Keys, l.Bytes, l.Reads, l.Writes = l.Keys+o.Keys, l.Bytes+o.Bytes, l.Reads+o.Reads, l.Writes+o.Writes
}

// Part returns the tablet's part of all data or of all load, whichever is larger. all is the sum of all tablets.
func (l *Load) Part(all *Load) float64 {
	part := func(n, of uint64) float64 { return float64(n) / float64(max(of, 1)) }
	return max(part(l.Bytes, all.Bytes), part(l.Reads+l.Writes, all.Reads+all.Writes))
}

func (l *Load) append(dst []byte) []byte {
	for _, n := range [...]uint64{l.Keys, l.Bytes, l.Reads, l.Writes, l.Processor, uint64(l.Split), l.Counted} {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func (l *Load) decode(r *codec.Reader) {
	l.Keys, l.Bytes, l.Reads, l.Writes, l.Processor = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	step := r.Uvarint()
	if step > uint64(Dividing) {
		r.Fail()
	}
	l.Split, l.Counted = SplitStep(step), r.Uvarint()
}
