package history

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/record"
)

// BeginCommand appends the beginning of a stored command: its database, the number of its words, and its name in upper case. The
// caller appends each argument with codec.AppendBlob.
func BeginCommand[T ~string | ~[]byte](dst []byte, database uint8, name T, arguments int) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(append(dst, database), uint64(1+arguments)), uint64(len(name)))
	for i := range len(name) {
		c := name[i]
		if c >= 'a' && c <= 'z' {
			c -= 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}

// The first byte of a stored command is its database, plus causeUnit times its Cause, plus hasValue if a value follows its words.
const causeUnit, hasValue = record.Databases, 0x80

// AddCause gives a cause to the stored DEL that ends commands and begins at start. It appends the value unless that is nil.
func AddCause(commands []byte, start int, cause Cause, value []byte) []byte {
	commands[start] += causeUnit * byte(cause)
	if value == nil {
		return commands
	}
	commands[start] |= hasValue
	return codec.AppendBlob(commands, value)
}

// ReadCommand decodes a stored command. Its Args and its Value alias the reader's bytes, and the Args are appended to words. The caller
// checks r for a failure.
func ReadCommand(r *codec.Reader, words [][]byte) (c Command, more [][]byte) {
	head := r.Byte()
	c.Database, c.Cause = head%causeUnit, Cause(head&^hasValue/causeUnit)
	first, n := len(words), r.Count(1)
	if n == 0 || c.Cause != NoCause && (n != 2 || c.Cause.String() == "") || head&hasValue != 0 && c.Cause != Expired {
		r.Fail()
	}
	for range n {
		words = append(words, r.Blob())
	}
	if head&hasValue != 0 {
		c.Value = r.Blob()
	}
	c.Args = words[first:len(words):len(words)]
	return c, words
}
