package stream

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// readLimits are the bounds that a client gives the reply of XREAD or XREADGROUP. 0 means no limit.
type readLimits struct {
	count    int64 // entries of each stream
	maxCount int64 // entries of all streams
	maxSize  int64 // bytes of the reply; the entry that reaches them is the last one
}

// parseMax parses MAXCOUNT or MAXSIZE with its number. problem is the error text, or empty.
func (l *readLimits) parseMax(option, number []byte) (problem string) {
	name, limit := "MAXCOUNT", &l.maxCount
	if eval.EqualFold(option, "maxsize") {
		name, limit = "MAXSIZE", &l.maxSize
	}
	n, ok := resp.ParseInt(number)
	switch {
	case !ok:
		return eval.ErrNotInteger
	case n < 1:
		return "ERR " + name + " must be a positive integer"
	}
	*limit = n
	return ""
}

// withLimits adds MAXCOUNT and MAXSIZE to the OptionFormat of a command.
func withLimits(older func(args [][]byte) format.Number) func(args [][]byte) format.Number {
	return func(args [][]byte) format.Number {
		o, _ := parseStreamRead(eval.NewestSyntax, args) // the evaluation reports an error
		if o.maxCount > 0 || o.maxSize > 0 {
			return format.Commands6.Since
		}
		return older(args)
	}
}

// complete reports whether the reply takes no more entries of any stream.
func (r *streamReply) complete() bool {
	entries, size := int64(r.earlier+r.N), int64(len(r.Out)-r.Start)
	return r.Full || entries > 0 && (entries == r.maxCount || r.maxSize > 0 && size >= r.maxSize)
}

// takesMore reports whether the reply takes another entry of the present stream, after it has got one.
func (r *streamReply) takesMore() bool { return int64(r.N) != r.count && !r.complete() }
