package command

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// evalElements returns how many elements the lists or sorted sets at the keys have. A key with another type of value counts
// only before the client has waited: then it is an error.
func evalElements(v eval.View, args [][]byte, out []byte) []byte {
	t := findType(func(t *eval.Type) bool { return t.Len != nil && t.Name == string(args[3]) })
	if t == nil {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	n, first := 0, string(args[2]) == "0"
	for _, key := range args[4:] {
		length, ok := t.Len(v, key)
		switch {
		case ok || !first:
		case n == 0: // the command has to report the error, whatever was promised to other clients
			return resp.AppendInt(out, eval.ForAll)
		default:
			length = 1
		}
		n += length
	}
	return resp.AppendInt(out, int64(n))
}
