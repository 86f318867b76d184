package statemachine

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/request"
)

// SplitOrder is the argument of a Split. Encoded, its fields follow each other in this order; those of a fixed size are big
// endian.
type SplitOrder struct {
	// Upper is the first slot of the upper half, and the number of the new tablet (2 bytes).
	Upper uint16
	// Count is the log index of the CountSplit that Sizes refers to (8 bytes).
	Count uint64
	// Epoch is the epoch of the tablet's descriptor (8 bytes).
	Epoch uint64
	// Sizes holds the sizes of the upper half at some moment after the CountSplit, minus the changes that the state had
	// counted at this moment.
	Sizes
	// Prefixes is the same for those of the tally. It is encoded only if there are any.
	Prefixes quota.Found
}

// Commands returns the commands of the Split.
func (o *SplitOrder) Commands() []request.Command {
	b := binary.BigEndian.AppendUint16(nil, o.Upper)
	b = binary.BigEndian.AppendUint64(b, o.Count)
	b = binary.BigEndian.AppendUint64(b, o.Epoch)
	if b = o.Sizes.append(b); !o.Prefixes.Empty() {
		b = o.Prefixes.Append(b)
	}
	return []request.Command{request.NewCommand(b)}
}

// SplitOrder returns the argument of a Split.
func (e *Entry) SplitOrder() (SplitOrder, error) {
	if len(e.Commands) != 1 || len(e.Commands[0].Args) != 1 {
		return SplitOrder{}, ErrEntry
	}
	r := codec.NewReader(e.Commands[0].Args[0])
	first := r.Bytes(2)
	o := SplitOrder{Count: r.Uint64(), Epoch: r.Uint64()}
	if o.Sizes.decode(&r); len(r.Rest()) > 0 {
		if o.Prefixes = quota.DecodeFound(&r); o.Prefixes.Empty() {
			r.Fail()
		}
	}
	if !r.Done() {
		return SplitOrder{}, ErrEntry
	}
	o.Upper = binary.BigEndian.Uint16(first)
	return o, nil
}

// CountSplitCommands returns the commands of a CountSplit for the upper half that begins at slot upper.
func CountSplitCommands(upper uint16) []request.Command {
	return []request.Command{request.NewCommand(binary.BigEndian.AppendUint16(nil, upper))}
}
