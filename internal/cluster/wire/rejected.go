package wire

import "encoding/binary"

// Rejected is the part of a NodeStatus that counts the rejected hints in the tablets that the node leads. Kept counts the stored
// ones, and Lost the ones beyond the bound of a tablet.
type Rejected struct{ Kept, Lost uint64 }

// Add adds the numbers of another tablet.
func (j *Rejected) Add(o Rejected) { j.Kept, j.Lost = j.Kept+o.Kept, j.Lost+o.Lost }

func (j *Rejected) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, j.Kept), j.Lost)
}
