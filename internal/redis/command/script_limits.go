package command

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/script"
)

// A script is limited by counted work, because all replicas must end it at the same instruction. The counts follow the time that the
// work takes on an ordinary processor, with the data in memory. They are part of the format.

// ScriptTimeLimit is the name of the parameter of CONFIG SET that limits scripts. The other constants are its values in milliseconds.
const (
	ScriptTimeLimit        = "script-time-limit"
	DefaultScriptTimeLimit = 2000
	MinScriptTimeLimit     = 10
	MaxScriptTimeLimit     = 60_000
)

// Costs in steps of a script.
const (
	stepsPerMillisecond = 100_000
	// keySteps is the cost of each key of a command, and writeSteps that of a write, besides the work that the View counts.
	keySteps, writeSteps = 150, 200
	// workOfStep is a step in the unit of View.Spend.
	workOfStep = 1_000_000 / stepsPerMillisecond
)

// ScriptMemory returns the bytes that a script may allocate with a time limit, unless eval.MemoryLimit says otherwise.
func ScriptMemory(milliseconds int64) int64 {
	return min(max(eval.DefaultMemory, eval.DefaultMemory*milliseconds/DefaultScriptTimeLimit), eval.MaxMemory)
}

// limitsOfScripts returns the limits of one script.
func limitsOfScripts(v eval.View) lua.Limits {
	set := v.ScriptLimits()
	l := script.DefaultLimits
	if v.Format().Has(format.ScriptTimeLimit) {
		ms := int64(set.Milliseconds)
		l = lua.Limits{Steps: ms * stepsPerMillisecond, Bytes: cmp.Or(int64(v.Memory().Limit), ScriptMemory(ms))}
		l.Weighted = true
	}
	l.Interrupt, l.Large, l.LargeBytes = set.Interrupt, set.Large, int64(set.LargeBytes)
	return l
}

// maxElement is the size of an element and its key that a backup can restore with one request. Clients cannot send a longer one.
const maxElement = 48<<20 - 128<<10

var errLongElement = fmt.Sprintf("ERR an element with its key may take at most %d bytes, or no backup could restore it", maxElement)

// storesTooMuch reports whether a command of a script may store an element of more than maxElement bytes. Strings are restored in pieces.
func storesTooMuch(s *eval.Spec, args [][]byte) bool {
	if s.Flags&eval.DenyOOM == 0 || s.Categories&eval.StringCategory != 0 || len(args) < 3 {
		return false
	}
	size := 0
	for i := 2; i < len(args); i++ {
		switch {
		case s.Categories&eval.StreamCategory != 0: // all fields make one entry
			size += len(args[i])
		case s.Categories&eval.HashCategory != 0:
			size = max(size, len(args[i-1])+len(args[i]))
		default:
			size = max(size, len(args[i]))
		}
	}
	return len(args[1])+size > maxElement
}

// callSteps returns the cost of a command of a script that has keys, and for which the View has counted work.
func callSteps(v eval.View, s *eval.Spec, keys, work int) int64 {
	steps := work / workPerStep
	if v.Format().Has(format.ScriptTimeLimit) {
		steps += keys * keySteps
		if s.IsWrite() {
			steps += writeSteps
		}
	}
	return int64(steps)
}

// countScript counts the steps of a script as work of the View. spent is the work that its commands have counted already.
func countScript(v eval.View, name string, steps int64, spent int) {
	if !v.Format().Has(format.ScriptTimeLimit) {
		v.NoteScript(name, int(steps)*stepWork)
		v.Spend(int(steps) * stepWork)
		return
	}
	v.NoteScript(name, int(steps)*workOfStep)
	v.Spend(max(int(steps)*workOfStep-spent, 0))
}

// withScriptLimit adds the limit to the error of a script that has exceeded it.
func withScriptLimit(v eval.View, err error, l lua.Limits) error {
	switch {
	case !v.Format().Has(format.ScriptTimeLimit):
		return err
	case errors.Is(err, lua.ErrSteps):
		return fmt.Errorf("%w: more than the work of %d ms (CONFIG SET %s)", err, v.ScriptLimits().Milliseconds, ScriptTimeLimit)
	case errors.Is(err, lua.ErrMemory) && v.Memory().Limit > 0:
		return fmt.Errorf("%w: it allocates more than %d MiB (CONFIG SET %s)", err, l.Bytes>>20, eval.MemoryLimit)
	case errors.Is(err, lua.ErrMemory):
		return fmt.Errorf("%w: it allocates more than %d MiB, which grows with CONFIG SET %s up to %d MiB", err, l.Bytes>>20, ScriptTimeLimit, eval.MaxMemory>>20)
	}
	return err
}

// transactionWork bounds the work of a transaction. Its scripts together may take as long as one, besides its other commands.
type transactionWork struct {
	view    eval.View
	spent   int // the View's sum after the latest command
	scripts int
	others  int
}

// add counts a command that has just been evaluated. problem is empty, or the reason to discard the transaction.
func (w *transactionWork) add(s *eval.Spec) (problem string) {
	work := w.view.Spend(0) - w.spent
	w.spent += work
	if s == nil || !s.IsScript() || !w.view.Format().Has(format.ScriptTimeLimit) {
		if w.others += work; w.others > maxTransactionWork(w.view) {
			return w.view.Memory().Named("it reads and writes too much")
		}
		return ""
	}
	ms := w.view.ScriptLimits().Milliseconds
	if w.scripts += work; w.scripts >= ms*stepsPerMillisecond*workOfStep {
		return fmt.Sprintf("its scripts take too long: more than the work of %d ms (CONFIG SET %s)", ms, ScriptTimeLimit)
	}
	return ""
}
