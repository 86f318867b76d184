package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// stepCommands carry the messages of transactions over several tablets, which package txn describes.
var stepCommands = []Spec{
	step("_fetch", ReadOnly, "Returns data for a batch of transactions, and reserves its keys."),
	step("_prepare", Write, "Validates a batch of transactions, locks its keys, and stores its changes."),
	step("_commit", Write, "Commits a batch of transactions."),
	step("_finish", Write, "Applies or drops the changes of a batch of transactions, and unlocks its keys."),
	step("_decision", ReadOnly, "Tells whether a batch of transactions is committed."),
	step("_repeat", Write, "Returns the replies to a request that a batch of transactions has executed."),
}

func step(name string, flags Flags, summary string) Spec {
	return Spec{
		Name: name, Summary: summary, Since: "0.1.0", Complexity: perKey, Format: format.Transactions.Since,
		Arity: 2, Flags: flags | Internal | Step, Scope: SeveralRecords, Eval: evalStep,
	}
}

// Decider is a View that knows which batches of transactions are committed.
type Decider interface {
	// Decision appends the reply to an encoded question.
	Decision(question, out []byte) []byte
}

// evalStep evaluates _decision. The replica executes the other steps itself, unless they come together with other commands.
func evalStep(v View, args [][]byte, out []byte) []byte {
	if d, ok := v.(Decider); ok && string(args[0]) == "_decision" {
		return d.Decision(args[1], out)
	}
	return resp.AppendError(out, "ERR a step of a transaction needs a request of its own")
}

// Coordinated reports whether the coordinator of transactions can evaluate the command.
func (s *Spec) Coordinated() bool { return s != nil && s.evaluation() != nil && s.Flags&Step == 0 }

// EvaluateEverywhere is like Evaluate for a View that holds all keys. It also takes the commands that a tablet evaluates only
// in a transaction.
func EvaluateEverywhere(v View, s *Spec, args [][]byte, out []byte) []byte {
	if s.In(v.Format()) == nil || s.Inside == nil || s.Eval != nil || !s.CheckArity(len(args)) {
		return Evaluate(v, s, args, out)
	}
	return s.Inside(v, args, out)
}

// Watches reports whether an encoded transaction has watched keys.
func Watches(args [][]byte) bool { return len(args) > 1 && len(args[1]) > 0 && args[1][0] != 0 }
