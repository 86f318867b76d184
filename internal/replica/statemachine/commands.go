package statemachine

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// AppendCommands appends encoded commands: their number, then for each a head and each argument with its length, all as
// uvarint. The head has the number of the database in bits 0 to 3, RESP3 in bit 4, and the number of arguments above.
func AppendCommands(dst []byte, commands []request.Command) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(commands)))
	for _, c := range commands {
		if c.Attempt != 0 {
			dst = binary.AppendUvarint(append(dst, headAttempt), uint64(c.Attempt))
		}
		if c.Enclosed != 0 {
			dst = append(dst, headEnclosed, c.Enclosed)
		}
		head := uint64(len(c.Args))<<headBits | uint64(c.Database)
		if c.RESP3 {
			head |= headRESP3
		}
		dst = binary.AppendUvarint(dst, head)
		for _, arg := range c.Args {
			dst = codec.AppendBlob(dst, arg)
		}
	}
	return dst
}

// Parts of the head of an encoded command.
const (
	headRESP3 = record.Databases
	headBits  = 5
	// headAttempt and the attempt (uvarint) precede the head of a command that has one. No head is 0, because a command has a name.
	headAttempt = 0
	// headEnclosed and Command.Enclosed (1 byte) precede the head of a read among writes.
	headEnclosed = 1
)

// maxEncodedSize returns an upper bound for the encoded size of commands.
func maxEncodedSize(commands []request.Command) int {
	n := binary.MaxVarintLen64
	for _, c := range commands {
		n += binary.MaxVarintLen32
		if c.Attempt != 0 {
			n += 1 + binary.MaxVarintLen32
		}
		if c.Enclosed != 0 {
			n += 2
		}
		for _, arg := range c.Args {
			n += binary.MaxVarintLen32 + len(arg)
		}
	}
	return n
}

// DecodeCommands decodes the output of AppendCommands. The arguments alias b.
func DecodeCommands(b []byte) ([]request.Command, error) { return new(CommandBuffer).decode(b) }

// CommandBuffer is a reusable buffer for decoded commands.
type CommandBuffer struct {
	// Allowance may be nil. Decoding returns ErrPostponed if the commands exceed it.
	Allowance *Allowance

	commands []request.Command
	args     [][]byte
}

// maxCommandBuffer is the largest number of commands, and of arguments, for which the buffer is kept. It suffices for
// an entry with the pipelines of many clients.
const maxCommandBuffer = 1 << 14

// decode is like DecodeCommands. It overwrites the result of the previous call.
func (s *CommandBuffer) decode(b []byte) ([]request.Command, error) {
	r := codec.NewReader(b)
	n := r.Count(1)
	commands, args := s.commands[:0], s.args[:0]
	if commands == nil {
		commands = make([]request.Command, 0, min(n, 1024))
	}
	for range n {
		from, head := len(args), r.Uvarint()
		attempt := uint32(0)
		if head == headAttempt {
			if attempt, head = r.Uvarint32(), r.Uvarint(); attempt == 0 {
				return nil, ErrEntry
			}
		}
		enclosed := uint8(0)
		if head == headEnclosed {
			enclosed, head = r.Byte(), r.Uvarint()
			if enclosed == 0 {
				return nil, ErrEntry
			}
		}
		m := head >> headBits
		if m == 0 || m > uint64(len(r.Rest())) {
			return nil, ErrEntry
		}
		if !s.Allowance.allows(len(b) + (from+int(m))*eval.ElementCost) {
			return nil, ErrPostponed
		}
		args = slices.Grow(args, int(m))
		for range m {
			args = append(args, r.Blob())
		}
		if r.Failed() {
			return nil, ErrEntry
		}
		c := request.NewCommand(args[from:len(args):len(args)]...)
		c.Database, c.RESP3, c.Attempt = uint8(head%record.Databases), head&headRESP3 != 0, attempt
		c.Enclosed = enclosed
		commands = append(commands, c)
	}
	if !r.Done() {
		return nil, ErrEntry
	}
	s.commands, s.args = commands, args
	return commands, nil
}

// Clear releases the commands that were decoded last.
func (s *CommandBuffer) Clear() {
	if max(cap(s.commands), cap(s.args)) > maxCommandBuffer {
		*s = CommandBuffer{}
	}
	clear(s.commands)
	clear(s.args)
}

// AppendReplies appends a list of replies: their number, then each with its length, as uvarint.
func AppendReplies(dst []byte, replies [][]byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(replies)))
	for _, r := range replies {
		dst = codec.AppendBlob(dst, r)
	}
	return dst
}

// encodeReplies is like AppendReplies with a new buffer.
func encodeReplies(replies [][]byte) []byte {
	n := binary.MaxVarintLen32
	for _, r := range replies {
		n += binary.MaxVarintLen32 + len(r)
	}
	return AppendReplies(make([]byte, 0, n), replies)
}

// DecodeReplies decodes the output of AppendReplies. The replies alias b.
func DecodeReplies(b []byte) ([][]byte, error) {
	r := codec.NewReader(b)
	n := r.Count(1)
	replies := make([][]byte, 0, min(n, 1024))
	for range n {
		replies = append(replies, r.Blob())
		if r.Failed() {
			break
		}
	}
	if !r.Done() {
		return nil, errors.New("statemachine: damaged replies")
	}
	return replies, nil
}
