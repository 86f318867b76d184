package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// MaxFetched is the size in bytes of the largest value that _value returns, as MEMORY USAGE counts it without the key.
const MaxFetched = 1 << 20

// valueCommands serve the copies of hot values (package hot).
var valueCommands = []eval.Spec{{
	Name: "_value", Summary: "Returns the tablet's time, and a value as it is stored.", Since: "0.1.0", Format: format.HotCopies.Since,
	Complexity: "O(N) where N is the size of the value.",
	Arity:      2, Flags: eval.ReadOnly | eval.Internal, First: 1, Last: 1, Step: 1, KeyFlags: "RO access", Scope: eval.OneRecord, Eval: evalValue,
}}

// evalValue implements _value key. The reply is an array. It has the tablet's time; the key's record, unless the key is absent; and
// the key and the value of each element, in any order. The reply is null if the value is larger than MaxFetched.
func evalValue(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	if !found {
		return resp.AppendInt(resp.AppendArray(out, 1), v.Now())
	}
	if int64(len(r.Value))+collection.ElementBytes(&r) > MaxFetched {
		return resp.AppendNull(out)
	}
	var elements encodedElements
	if r.Elements.Number != 0 {
		collection.Copy(&r, v.Elements(r.Elements), &elements)
	}
	out = resp.AppendInt(resp.AppendArray(out, 2+2*elements.count), v.Now())
	return append(resp.AppendBulk(out, r.Append(nil, nil)), elements.text...)
}

// encodedElements is a target of collection.Copy, which calls only Grow and Put.
type encodedElements struct {
	collection.Elements
	text  []byte
	count int
}

func (e *encodedElements) Grow(int) {}

func (e *encodedElements) Put(key, value []byte) {
	e.text = resp.AppendBulk(resp.AppendBulk(e.text, key), value)
	e.count++
}
