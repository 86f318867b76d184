package command

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Redis shares the objects of the integers from 0 to sharedIntegers-1, and gives them the reference count sharedCount.
const (
	sharedIntegers = 10_000
	sharedCount    = 1<<31 - 1
)

func evalObjectEncoding(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[2])
	if !found {
		return resp.AppendNull(out)
	}
	return resp.AppendBulk(out, typeOf[r.Kind].Encoding(v, args[2], &r))
}

func evalObjectRefCount(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[2])
	if !found {
		return resp.AppendNull(out)
	}
	if n, ok := resp.ParseInt(r.Value); r.Kind == record.String && !longstring.HasPieces(&r) && ok && n >= 0 && n < sharedIntegers {
		return resp.AppendInt(out, sharedCount)
	}
	return resp.AppendInt(out, 1)
}

// evalMemoryUsage returns the bytes that each replica stores for a key.
func evalMemoryUsage(v eval.View, args [][]byte, out []byte) []byte {
	for words := args[3:]; len(words) > 0; words = words[2:] {
		if len(words) < 2 || !eval.EqualFold(words[0], "samples") {
			return resp.AppendError(out, eval.ErrSyntax)
		}
		if n, ok := resp.ParseInt(words[1]); !ok {
			return resp.AppendError(out, eval.ErrNotInteger)
		} else if n < 0 {
			return resp.AppendError(out, eval.ErrSyntax)
		}
	}
	r, found := v.Get(args[2])
	if !found {
		return resp.AppendNull(out)
	}
	return resp.AppendInt(out, int64(len(record.AppendKey(nil, 0, 0, args[2]))+r.Size())+collection.ElementBytes(&r))
}
