package hint

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// PreviewCommand is the internal command of a Preview.
var PreviewCommand = command.Find([]byte("_preview"))

// MaxPreviewHints bounds the hints of a Preview, and its runs.
const MaxPreviewHints = 1 << 17

// Preview evaluates a client's command on a replica, after those hints of the asking node that the replica has not merged. The hints
// count as later than all data of the replica. A Preview changes nothing, needs no leader, and ignores the locks of transactions.
type Preview struct {
	// Runs hold the hints for the keys of the command, from the earliest to the latest.
	Runs []Run
	// Command is a read, or a write that can be a hint. Its keys must be in the tablet.
	Command request.Command
}

// Encode returns the internal command, which is a read. It does not alias the Preview.
func (p *Preview) Encode() request.Command {
	b := binary.AppendUvarint(nil, uint64(len(p.Runs)))
	for i := range p.Runs {
		b = p.Runs[i].append(b)
	}
	b = append(b, 0)
	if p.Command.RESP3 {
		b[len(b)-1] = 1
	}
	return request.Command{Args: [][]byte{[]byte(PreviewCommand.Name), appendCommand(b, &p.Command)}, Spec: PreviewCommand}
}

// DecodePreview decodes the argument of a Preview, which the result aliases.
func DecodePreview(arg []byte) (Preview, error) {
	r := codec.NewReader(arg)
	var p Preview
	left := MaxPreviewHints
	for n := r.Count(StreamSize); n > 0 && !r.Failed(); n-- {
		u := decodeRun(&r, left)
		p.Runs, left = append(p.Runs, u), left-len(u.Hints)
		if len(p.Runs) > MaxPreviewHints {
			r.Fail()
		}
	}
	resp3 := r.Byte()
	p.Command = decodeCommand(&r)
	p.Command.RESP3 = resp3 == 1
	if !r.Done() || resp3 > 1 {
		return Preview{}, ErrDamaged
	}
	return p, nil
}

// Previewed is the reply to a Preview.
type Previewed struct {
	// Marks holds the replica's mark of the stream of each run. They are committed.
	Marks []uint64
	// Reply is the reply to the command.
	Reply []byte
}

// Append appends the reply.
func (p *Previewed) Append(dst []byte) []byte {
	dst = resp.AppendArray(resp.AppendArray(dst, 2), len(p.Marks))
	for _, mark := range p.Marks {
		dst = resp.AppendInt(dst, int64(mark))
	}
	return append(dst, p.Reply...)
}

// ParsePreviewed parses the reply to a Preview, which the result aliases. The error quotes any other reply, such as that of a replica
// that cannot read its store.
func ParsePreviewed(reply []byte) (p Previewed, _ error) {
	two, rest, err := resp.Elements(reply)
	n, rest, err2 := resp.Elements(rest)
	err = errors.Join(err, err2)
	for ; n > 0 && err == nil; n-- {
		var mark int64
		mark, rest, err = resp.IntAt(rest)
		p.Marks = append(p.Marks, uint64(mark))
	}
	if err != nil || two != 2 || len(rest) == 0 {
		return Previewed{}, fmt.Errorf("%w: the reply %.200q to a preview", ErrDamaged, reply)
	}
	p.Reply = rest
	return p, nil
}
