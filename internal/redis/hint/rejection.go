package hint

import (
	"encoding/binary"
	"strconv"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/request"
)

// Rejection is a hint that a tablet could not apply: its command has failed, or it is older than the stamps that the tablet has removed.
type Rejection struct {
	// Serial counts the rejections that the tablet has kept, from 1 on.
	Serial uint64
	// Time is the tablet time of the merge, in milliseconds since 1970.
	Time   int64
	Reason string
	Stream Stream
	Hint   Hint
}

// Append appends the encoded rejection.
func (j *Rejection) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, j.Serial), uint64(j.Time))
	return j.Hint.Append(j.Stream.Append(codec.AppendBlob(dst, []byte(j.Reason))))
}

// DecodeRejections decodes any number of rejections, which alias b.
func DecodeRejections(b []byte) (list []Rejection, _ error) {
	r := codec.NewReader(b)
	for len(r.Rest()) > 0 {
		list = append(list, Rejection{r.Uvarint(), int64(r.Uvarint()), string(r.Blob()), DecodeStream(&r), Decode(&r)})
	}
	if r.Failed() {
		return nil, ErrDamaged
	}
	return list, nil
}

// Names of the internal commands for rejections.
const (
	ListName = "_rejected"
	DropName = "_droprejected"
)

// ListRejected returns the read of a tablet's next rejections after a serial.
func ListRejected(after uint64) request.Command {
	return request.NewCommand([]byte(ListName), strconv.AppendUint(nil, after, 10))
}

// DropRejected returns the write that removes a tablet's rejections up to a serial.
func DropRejected(last uint64) request.Command {
	return request.NewCommand([]byte(DropName), strconv.AppendUint(nil, last, 10))
}
