package command

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Look is the reply to _look: a bulk string with uvarints. These are Applied, and for each key twice its version, plus 1 if it has
// fields that expire. See eval.Looker.
type Look struct {
	Applied uint64
	// Keys is the same in two replies if none of the keys has changed.
	Keys []byte
	// Newest is the highest version.
	Newest uint64
	// Expiring is set if a key has fields that expire.
	Expiring bool
}

func evalLook(v eval.View, args [][]byte, out []byte) []byte {
	l, ok := v.(eval.Looker)
	if !ok {
		return resp.AppendError(out, "ERR only a read of a tablet can look at versions")
	}
	b := binary.AppendUvarint(make([]byte, 0, 128), l.Applied())
	for _, key := range args[1:] {
		version, expiring := l.Look(key)
		if version *= 2; expiring {
			version++
		}
		b = binary.AppendUvarint(b, version)
	}
	return resp.AppendBulk(out, b)
}

// ParseLook decodes a reply to _look, which the result aliases. It returns false for an error.
func ParseLook(reply []byte) (l Look, ok bool) {
	b, _, err := resp.BulkAt(reply)
	if err != nil {
		return l, false
	}
	r := codec.NewReader(b)
	l.Applied = r.Uvarint()
	l.Keys = r.Rest()
	for len(r.Rest()) > 0 && !r.Failed() {
		n := r.Uvarint()
		l.Newest, l.Expiring = max(l.Newest, n/2), l.Expiring || n%2 == 1
	}
	return l, r.Done()
}
