package hint

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// ErrDamaged is returned when bytes are not the encoding of the expected value.
var ErrDamaged = errors.New("hint: damaged message")

// Stream names a sequence of hints. A node takes all hints of one stream before those of a stream with a higher Boot or Serial.
type Stream struct {
	Origin ident.NodeID
	Boot   uint64
	Serial uint64
}

// StreamSize is the size of an encoded Stream in bytes.
const StreamSize = ident.Size + 16

// Compare orders streams by origin, and those of one origin from the earliest to the latest. Encoded streams have the same order.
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

// Hint is a write that waits for the leader of its key's tablet. Tablet times are in milliseconds since 1970, and 0 if unknown.
type Hint struct {
	// Number is the position in the stream, from 1 on.
	Number uint64
	// Command is the write. Its RESP3 is not encoded, because no client gets the reply of a merge.
	Command request.Command
	// Age is the time since the origin took the hint, on the monotonic clock of the sender, or UnknownAge. A request that waits on its
	// way makes the hint seem later by as much.
	Age time.Duration
	// NotBefore is the time in the tablet's last response to the origin before the hint.
	NotBefore int64
	// Estimate is the tablet time at which the origin thought to take the hint. It counts only if the age is unknown.
	Estimate int64
}

// UnknownAge is the Age of a hint whose holder has restarted since it got the hint.
const UnknownAge time.Duration = -1

// Key returns the key that the hint writes.
func (h *Hint) Key() []byte { return h.Command.Args[1] }

// Time returns the tablet time at which the hint was taken, if the tablet's time is now. previous is the time of the origin's previous
// hint. The result is at most now. A hint without an age and an estimate counts as taken now: it must not be rejected as too old.
func (h *Hint) Time(now, previous int64) int64 {
	at := now - h.Age.Milliseconds()
	if h.Age < 0 {
		at = cmp.Or(h.Estimate, now)
	}
	return min(max(at, h.NotBefore, previous), now)
}

// Size returns an upper bound for the size of the encoded hint in bytes.
func (h *Hint) Size() int {
	size := 5*binary.MaxVarintLen64 + 1
	for _, arg := range h.Command.Args {
		size += binary.MaxVarintLen32 + len(arg)
	}
	return size
}

// Append appends the encoded hint.
func (h *Hint) Append(dst []byte) []byte {
	age := h.Age.Milliseconds() + 1
	if h.Age < 0 {
		age = 0
	}
	dst = binary.AppendUvarint(dst, h.Number)
	for _, n := range [...]int64{age, h.NotBefore, h.Estimate} {
		dst = binary.AppendUvarint(dst, uint64(max(n, 0)))
	}
	return appendCommand(dst, &h.Command)
}

// Decode decodes the output of Hint.Append, which the result aliases. The caller checks r for a failure. Without one, the command has a
// key, but may be unknown.
func Decode(r *codec.Reader) Hint {
	h := Hint{Number: r.Uvarint(), Age: UnknownAge}
	age, notBefore, estimate := r.Uvarint(), r.Uvarint(), r.Uvarint()
	if age > 0 {
		h.Age = time.Duration(age-1) * time.Millisecond
	}
	h.NotBefore, h.Estimate, h.Command = int64(notBefore), int64(estimate), decodeCommand(r)
	if h.Number == 0 || age > maxAge || max(h.Number, notBefore, estimate) > math.MaxInt64 || len(h.Command.Args) < 2 {
		r.Fail()
	}
	return h
}

// maxAge is the largest encoded age.
const maxAge = math.MaxInt64/uint64(time.Millisecond) + 1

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
