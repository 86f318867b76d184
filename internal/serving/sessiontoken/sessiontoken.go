// Package sessiontoken encodes how far the clients of a node may have seen the logs of the tablets. A client takes the token to
// another node, whose session reads then show at least the same.
//
// A token is text in URL-safe base64, so that it fits into a cookie. Its bytes are:
//
//	missing   uvarint  the first slot whose tablets had no room; 16384 if there are none. Plus 16385 times Token.Layout
//	for each tablet, in ascending order:
//	  slot    uvarint  its first slot, minus the slot after that of the previous tablet
//	  index   uvarint  of the last log entry that the clients may have seen; 0 if that is unknown
//	checksum  4 bytes  codec.KeyedChecksum with the identifier of the cluster, so that the token of another cluster is refused
//
// The package is pure.
package sessiontoken

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
)

// MaxSize bounds the length of a token, in bytes. It has room for the positions of about a thousand tablets.
const MaxSize = 8 << 10

const checksumSize = 4

// maxIndex bounds the index of a log entry.
const maxIndex = 1 << 56

// Position is a position in the log of a tablet.
type Position struct {
	Tablet uint32
	Index  uint64 // 0 means unknown
}

// Token holds positions, ascending by tablet.
type Token struct {
	Positions []Position
	// Missing is the first slot whose tablets had no room in the token; slot.Count if none are missing.
	Missing uint16
	// Layout is the version of the layout, or 0 in a format whose keys do not move.
	Layout uint64
}

// Encode returns the token with these positions, which ascend by tablet.
func Encode(cluster ident.ClusterID, layout uint64, positions []Position) string {
	const room = MaxSize/4*3 - checksumSize - binary.MaxVarintLen64
	var list []byte
	missing, next := uint64(slot.Count), uint32(0)
	for _, p := range positions {
		entry := binary.AppendUvarint(nil, uint64(p.Tablet-next))
		entry = binary.AppendUvarint(entry, p.Index)
		if len(list)+len(entry) > room {
			missing = uint64(p.Tablet)
			break
		}
		list, next = append(list, entry...), p.Tablet+1
	}
	b := append(binary.AppendUvarint(nil, missing+layout*(slot.Count+1)), list...)
	b = binary.BigEndian.AppendUint32(b, codec.KeyedChecksum(cluster[:], b))
	return base64.RawURLEncoding.EncodeToString(b)
}

// ErrInvalid is returned by Decode for a text that is no token of the cluster.
var ErrInvalid = errors.New("the token is damaged, or from another cluster: want the reply of QUORD.SESSION at another node")

// Decode returns the token with this text.
func Decode(cluster ident.ClusterID, text []byte) (t Token, err error) {
	if len(text) > MaxSize {
		return t, fmt.Errorf("a token of %d bytes: want at most %d", len(text), MaxSize)
	}
	b := make([]byte, base64.RawURLEncoding.DecodedLen(len(text)))
	if _, err := base64.RawURLEncoding.Decode(b, text); err != nil {
		return t, ErrInvalid
	}
	b, ok := codec.CutChecksum(cluster[:], b)
	if !ok {
		return t, ErrInvalid
	}
	r := codec.NewReader(b)
	both, next := r.Uvarint(), uint64(0)
	missing := both % (slot.Count + 1)
	for !r.Failed() && !r.Done() {
		first, index := r.Uvarint(), r.Uvarint()
		if first >= missing || next+first >= missing || index > maxIndex {
			return t, ErrInvalid
		}
		t.Positions = append(t.Positions, Position{Tablet: uint32(next + first), Index: index})
		next += first + 1
	}
	if r.Failed() {
		return Token{}, ErrInvalid
	}
	t.Missing, t.Layout = uint16(missing), both/(slot.Count+1)
	return t, nil
}
