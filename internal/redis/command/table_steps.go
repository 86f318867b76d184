package command

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// stepCommands carry the messages of transactions over several tablets, which package txn describes.
var stepCommands = []eval.Spec{
	step("_fetch", eval.ReadOnly, "Returns data for a batch of transactions, and reserves its keys."),
	step("_prepare", eval.Write, "Validates a batch of transactions, locks its keys, and stores its changes."),
	step("_commit", eval.Write, "Commits a batch of transactions."),
	step("_finish", eval.Write, "Applies or drops the changes of a batch of transactions, and unlocks its keys."),
	step("_decision", eval.ReadOnly, "Tells whether a batch of transactions is committed."),
	step("_repeat", eval.Write, "Returns the replies to a request that a batch of transactions has executed."),
}

func step(name string, flags eval.Flags, summary string) eval.Spec {
	return eval.Spec{
		Name: name, Summary: summary, Since: "0.1.0", Complexity: eval.PerKey, Format: format.Transactions.Since,
		Arity: 2, Flags: flags | eval.Internal, Route: eval.ToStep, Scope: eval.SeveralRecords, Eval: evalStep,
	}
}

// Decider is a View that knows which batches of transactions are committed.
type Decider interface {
	// Decision appends the reply to an encoded question.
	Decision(question, out []byte) []byte
}

// evalStep evaluates _decision. The replica executes the other steps itself, unless they come together with other commands.
func evalStep(v eval.View, args [][]byte, out []byte) []byte {
	if d, ok := v.(Decider); ok && string(args[0]) == "_decision" {
		return d.Decision(args[1], out)
	}
	return resp.AppendError(out, "ERR a step of a transaction needs a request of its own")
}

// EvaluateEverywhere is like Execute for a View that holds all keys. It also takes the commands that a tablet evaluates only
// in a transaction.
func EvaluateEverywhere(v eval.View, c *eval.Command, out []byte) []byte {
	s, args := c.Spec, c.Args
	if s.In(v.Format()) == nil || s.Inside == nil || s.Eval != nil || !s.CheckArity(len(args)) {
		return Execute(v, c, out)
	}
	return evaluate(v, s, args, out)
}

// Watches reports whether an encoded transaction has watched keys.
func Watches(args [][]byte) bool { return len(args) > 1 && len(args[1]) > 0 && args[1][0] != 0 }
