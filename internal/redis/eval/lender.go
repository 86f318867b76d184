package eval

import (
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// LongValue is the minimum length in bytes of a value that is offered to a Lender.
const LongValue = 64 << 10

// Lender is a View that can send a long value without copying it into the reply.
type Lender interface {
	// Lend reports whether the View will send value and CRLF after the reply under construction, which ends with the
	// header of value.
	Lend(value []byte) bool
}

// Sharer is a Lender that gives all readers of a string with pieces the same copy.
type Sharer interface {
	// Share returns the string in the record of key, or nil if it shares none. It calls read if it has no copy.
	Share(key []byte, r record.Record, read func() []byte) []byte
}

// AppendLong appends a bulk string at the end of the reply. It lends a long value if the View is a Lender.
func AppendLong(v View, out, value []byte) []byte {
	if len(value) >= LongValue {
		if l, can := v.(Lender); can && l.Lend(value) {
			return resp.AppendBulkHeader(out, len(value))
		}
	}
	return resp.AppendBulk(out, value)
}
