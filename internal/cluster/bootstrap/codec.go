package bootstrap

import (
	"encoding/binary"
	"errors"

	"github.com/quorddb/quord/internal/base/codec"
)

// ErrDamaged is returned for bytes that are not an encoded State.
var ErrDamaged = errors.New("bootstrap: damaged")

// MaxList bounds the addresses in a list.
const MaxList = 256

// Append appends the encoded state to b: the number of addresses in the list, then each with its length before it; the
// seat; the ballot; flags (1 byte; bit 0: asks, bit 1: able); the ballot that has the vote. A ballot is a node (16
// bytes), boot and attempt. Numbers are uvarints.
func (s *State) Append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.List)))
	for _, a := range s.List {
		b = codec.AppendBlob(b, []byte(a))
	}
	b = s.Ballot.append(binary.AppendUvarint(b, uint64(s.Seat)))
	var flags byte
	if s.Asks {
		flags |= 1
	}
	if s.Able {
		flags |= 2
	}
	return s.Vote.append(append(b, flags))
}

func (b Ballot) append(to []byte) []byte {
	to = append(to, b.Node[:]...)
	return binary.AppendUvarint(binary.AppendUvarint(to, b.Boot), b.Attempt)
}

// DecodeState decodes the bytes of State.Append. It ignores further bytes, which later versions may add.
func DecodeState(b []byte) (*State, error) {
	r := codec.NewReader(b)
	n := r.Uvarint()
	if n > MaxList {
		return nil, ErrDamaged
	}
	s := &State{}
	for range n {
		s.List = append(s.List, string(r.Blob()))
	}
	seat := r.Uvarint()
	s.Ballot = decodeBallot(&r)
	flags := r.Byte()
	s.Vote = decodeBallot(&r)
	if r.Failed() || seat >= n {
		return nil, ErrDamaged
	}
	s.Seat, s.Asks, s.Able = int(seat), flags&1 != 0, flags&2 != 0
	return s, nil
}

func decodeBallot(r *codec.Reader) (b Ballot) {
	r.Fill(b.Node[:])
	b.Boot, b.Attempt = r.Uvarint(), r.Uvarint()
	return b
}
