package eval

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/resp"
)

func keysBeforeLast(args [][]byte) [][]byte { return args[1 : len(args)-1] }

// KeysAfterCount returns the keys of BLMPOP and BZMPOP.
func KeysAfterCount(args [][]byte) [][]byte {
	n, _ := resp.ParseInt(args[2])
	return args[3 : 3+max(0, min(n, int64(len(args)-3)))]
}

func WithoutLast(args [][]byte) [][]byte { return args[:len(args)-1] }

// WithoutFirst removes the timeout of BLMPOP and BZMPOP.
func WithoutFirst(args [][]byte) [][]byte { return slices.Concat(args[:1], args[2:]) }

// CheckPop returns the check of BLMPOP and BZMPOP.
func CheckPop(near, far string) func(args [][]byte) (problem string) {
	return func(args [][]byte) string {
		var p PopFirst
		return p.Parse(args[2:], near, far)
	}
}

var TimeoutArg = Argument{Name: "timeout", Type: "double"}

// BlockingPop returns the entry of a command that removes an element of the first of its keys that has one, and waits for one
// otherwise.
func BlockingPop(name, summary, since, kind string, flags Flags, evaluate Func) Spec {
	return Spec{
		Name: name, Summary: summary, Since: since, Complexity: "O(N) where N is the number of keys.",
		Arity: -3, Flags: Write | WaitsForData | flags, First: 1, Last: -2, Step: 1, KeyFlags: "RW access delete",
		Arguments: []Argument{KeysArg, TimeoutArg}, Scope: SeveralRecords, Eval: Waits(-1, nil, evaluate, WithoutLast),
		Blocking: &Blocking{Timeout: SecondsAt(-1), Question: ElementsOf(kind, keysBeforeLast)},
	}
}
