package hint

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// ErrDamaged is returned when bytes are not the encoding of the expected value.
var ErrDamaged = errors.New("hint: damaged message")

// Stream names a sequence of hints. Origin is the node that has taken them from its clients.
type Stream struct {
	Origin ident.NodeID
	Boot   uint64
	Serial uint64
}

// StreamSize is the size of an encoded Stream in bytes.
const StreamSize = ident.Size + 16

// Compare orders streams by origin, boot and serial. Encoded streams have the same order.
func (s Stream) Compare(o Stream) int {
	return cmp.Or(s.Origin.Compare(o.Origin), cmp.Compare(s.Boot, o.Boot), cmp.Compare(s.Serial, o.Serial))
}

// String returns the name of the stream in messages.
func (s Stream) String() string { return fmt.Sprintf("%s/%d/%d", s.Origin, s.Boot, s.Serial) }

// Append appends the encoded stream.
func (s Stream) Append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(dst, s.Origin[:]...), s.Boot), s.Serial)
}

// DecodeStream decodes the output of Stream.Append. The caller checks r for a failure.
func DecodeStream(r *codec.Reader) (s Stream) {
	r.Fill(s.Origin[:])
	s.Boot, s.Serial = r.Uint64(), r.Uint64()
	return s
}

// Hint is a write that waits for the leader of its key's tablet.
type Hint struct {
	// Number is the position in the stream, from 1 on.
	Number uint64
	// Command is the write. Its RESP3 is not encoded, because no client gets the reply of a merge.
	Command request.Command
	// Time is the tablet time at which the origin took the hint, as the sender has calculated it, in milliseconds since 1970. A TTL counts
	// from it. 0 means unknown.
	Time int64
	// Role is that of the cluster, as the origin knew it when it took the hint.
	Role role.Role
}

// withRole and the role precede the command unless the role is 0. No database has this number.
const withRole = 0x80

// Key returns the key that the hint writes.
func (h *Hint) Key() []byte { return h.Command.Args[1] }

// TimeIn returns the time that a tablet gives the hint: at least previous, which is that of the stream's previous hint, and at most now.
// Two holders calculate slightly different times, and must not change the order of a stream. An unknown time counts as now.
func (h *Hint) TimeIn(previous, now int64) int64 { return min(max(cmp.Or(h.Time, now), previous), now) }

// Size returns an upper bound for the size of the encoded hint in bytes.
func (h *Hint) Size() int {
	size := 3*binary.MaxVarintLen64 + 1
	if h.Role != 0 {
		size += 1 + binary.MaxVarintLen64
	}
	for _, arg := range h.Command.Args {
		size += binary.MaxVarintLen32 + len(arg)
	}
	return size
}

// Append appends the encoded hint.
func (h *Hint) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, h.Number), uint64(max(h.Time, 0)))
	if h.Role != 0 {
		dst = binary.AppendUvarint(append(dst, withRole), uint64(h.Role))
	}
	return appendCommand(dst, &h.Command)
}

// Decode decodes the output of Hint.Append, which the result aliases. The caller checks r for a failure. Without one, the command has a
// key, but may be unknown.
func Decode(r *codec.Reader) Hint {
	h := Hint{Number: r.Uvarint(), Time: int64(r.Uvarint())}
	if rest := r.Rest(); len(rest) > 0 && rest[0] == withRole {
		r.Byte()
		if h.Role = role.Role(r.Uvarint()); h.Role < 1 || h.Role > role.Max {
			r.Fail()
		}
	}
	h.Command = decodeCommand(r)
	if h.Number == 0 || h.Number > math.MaxInt64 || h.Time < 0 || len(h.Command.Args) < 2 {
		r.Fail()
	}
	return h
}

func appendCommand(dst []byte, c *request.Command) []byte {
	dst = binary.AppendUvarint(append(dst, c.Database), uint64(len(c.Args)))
	for _, arg := range c.Args {
		dst = codec.AppendBlob(dst, arg)
	}
	return dst
}

func decodeCommand(r *codec.Reader) request.Command {
	database, args := r.Byte(), make([][]byte, r.Count(1))
	for i := range args {
		args[i] = r.Blob()
	}
	if r.Failed() || len(args) == 0 || database >= record.Databases {
		r.Fail()
		return request.Command{}
	}
	c := request.NewCommand(args...)
	c.Database = database
	return c
}

// Run holds hints of one stream in ascending order. Their numbers may have holes, because a stream has hints for all tablets.
type Run struct {
	Stream Stream
	Hints  []Hint
}

func (u *Run) append(dst []byte) []byte {
	dst = binary.AppendUvarint(u.Stream.Append(dst), uint64(len(u.Hints)))
	for i := range u.Hints {
		dst = u.Hints[i].Append(dst)
	}
	return dst
}

// decodeRun decodes a run of at most limit hints.
func decodeRun(r *codec.Reader, limit int) Run {
	u := Run{Stream: DecodeStream(r)}
	n := r.Count(1)
	if n > limit {
		r.Fail()
		return Run{}
	}
	u.Hints = make([]Hint, 0, n)
	for last := uint64(0); len(u.Hints) < n && !r.Failed(); {
		h := Decode(r)
		if h.Number <= last {
			r.Fail()
		}
		u.Hints, last = append(u.Hints, h), h.Number
	}
	return u
}
