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

// ReadCommand decodes a stored command. Its Args alias the reader's bytes, and are appended to words. The caller checks r for a failure.
func ReadCommand(r *codec.Reader, words [][]byte) (c Command, more [][]byte) {
	c.Database = r.Byte()
	first, n := len(words), r.Count(1)
	if n == 0 || c.Database >= record.Databases {
		r.Fail()
	}
	for range n {
		words = append(words, r.Blob())
	}
	c.Args = words[first:len(words):len(words)]
	return c, words
}
