package eval

import (
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// LongValue is the minimum length in bytes of a value that is offered to a Lender.
const LongValue = 64 << 10

// Lender is a View that can send a long value without copying it into the reply.
type Lender interface {
	// Lend reports whether the View takes value as the whole reply to a client's command. It does so only for a command with
	// Spec.Lends, and never within a transaction or a script.
	Lend(value []byte) bool
}

// Sharer is a Lender that gives all readers of a string with pieces the same copy.
type Sharer interface {
	// Share returns the string in the record of key, or nil if it shares none. It calls read if it has no copy.
	Share(key []byte, r record.Record, read func() []byte) []byte
}

// AppendLong appends a bulk string that is the whole reply to a command. If the View takes a long value, only its header is appended.
func AppendLong(v View, out, value []byte) []byte {
	if len(value) >= LongValue {
		if l, can := v.(Lender); can && l.Lend(value) {
			return resp.AppendBulkHeader(out, len(value))
		}
	}
	return resp.AppendBulk(out, value)
}
