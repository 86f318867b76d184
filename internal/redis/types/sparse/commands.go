package sparse

import (
	"cmp"
	"math"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// The usual flags of commands.
const (
	Reads  = eval.ReadOnly | eval.Fast
	Writes = eval.Write | eval.DenyOOM
)

// Arguments that several types have.
var (
	ItemArg       = eval.Argument{Name: "item", Type: "string"}
	ItemsArg      = eval.Argument{Name: "item", Type: "string", Multiple: true}
	IncrementsArg = eval.Argument{Name: "items", Type: "block", Multiple: true, Arguments: []eval.Argument{ItemArg, Integer("increment")}}
)

// Integer returns an argument with a name.
func Integer(name string) eval.Argument { return eval.Argument{Name: name, Type: "integer"} }

// Command returns the entry of a command on one sketch. since is a version of Redis's module.
func Command(name, summary, since, complexity string, arity int, flags eval.Flags, evaluate eval.Func, arguments ...eval.Argument) eval.Spec {
	keyFlags := "RO access"
	if flags&eval.Write != 0 {
		keyFlags = "RW insert"
	}
	return eval.Spec{
		Name: name, Summary: summary, Since: since, Complexity: complexity,
		Arity: arity, Flags: flags, First: 1, Last: 1, Step: 1, KeyFlags: keyFlags,
		Arguments: append([]eval.Argument{eval.KeyArg}, arguments...), Scope: eval.OneRecord, Eval: evaluate,
	}
}

// WithKeyFlags returns an entry with other eval.Spec.KeyFlags.
func WithKeyFlags(flags string, s eval.Spec) eval.Spec {
	s.KeyFlags = flags
	return s
}

// Opening is like eval.Opening for a type with its own error texts.
func Opening[T any](open func(v eval.View, key []byte) (value T, problem string)) func(evaluate eval.FuncOf[T]) eval.Func {
	return func(evaluate eval.FuncOf[T]) eval.Func {
		return func(v eval.View, args [][]byte, out []byte) []byte {
			value, problem := open(v, args[1])
			if problem != "" {
				return resp.AppendError(out, problem)
			}
			return evaluate(v, args, value, out)
		}
	}
}

// Reserve creates a sketch, and appends the reply. exists is the error text for a key that has one.
func Reserve(v eval.View, k *sketch.Kind, key []byte, shape sketch.Shape, exists string, out []byte) []byte {
	if _, problem := Open(v, k, key); problem != ErrNotFound {
		return resp.AppendError(out, cmp.Or(problem, exists))
	}
	Create(v, k, key, shape).Save()
	return resp.AppendOK(out)
}

// Answer appends an array with the answer for each item, unless they need too many probes.
func (s *Value) Answer(items [][]byte, out []byte, answer func(out, item []byte) []byte) []byte {
	reply := resp.AppendArray(out, len(items))
	for _, item := range items {
		if problem := s.Exhausted(); problem != "" {
			return resp.AppendError(out, problem)
		}
		reply = answer(reply, item)
	}
	return reply
}

// AppendAnswer appends a boolean, which is an integer in RESP2.
func AppendAnswer(v eval.View, out []byte, yes bool) []byte {
	switch {
	case v.RESP3():
		return resp.AppendBool(out, yes)
	case yes:
		return resp.AppendInt(out, 1)
	}
	return resp.AppendInt(out, 0)
}

// AppendFact appends a field of the reply to an INFO command.
func AppendFact(out []byte, name string, value uint64) []byte {
	return resp.AppendInt(resp.AppendSimple(out, name), int64(min(value, math.MaxInt64)))
}

// Positive parses an integer. It returns 0 unless the word is one above 0.
func Positive(word []byte) uint64 {
	if n, ok := resp.ParseInt(word); ok && n > 0 {
		return uint64(n)
	}
	return 0
}
