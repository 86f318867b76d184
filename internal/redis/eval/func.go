package eval

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/resp"
)

// FuncOf is a Func that gets a further value.
type FuncOf[T any] func(v View, args [][]byte, value T, out []byte) []byte

// With returns one of several commands that share an evaluation. Each call gets a copy of variant.
func With[T any](evaluate FuncOf[T], variant T) Func {
	return func(v View, args [][]byte, out []byte) []byte { return evaluate(v, args, variant, out) }
}

// Opening returns the maker of a type's commands that begin by opening their first key. If it holds another type, they reply with
// ErrWrongType. A command that Redis checks for other errors first opens its key itself.
func Opening[T any](open func(s collection.Store, key []byte) (value T, ok bool)) func(evaluate FuncOf[T]) Func {
	return func(evaluate FuncOf[T]) Func {
		return func(v View, args [][]byte, out []byte) []byte {
			value, ok := open(v, args[1])
			if !ok {
				return resp.AppendError(out, ErrWrongType)
			}
			return evaluate(v, args, value, out)
		}
	}
}
