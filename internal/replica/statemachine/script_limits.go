package statemachine

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// RunningScripts holds a node's settings for the scripts that it runs. The zero value has the defaults.
type RunningScripts struct {
	// Limit is the value of command.ScriptTimeLimit, or 0 for its default. It holds for reads, and for the entries that this node
	// proposes. Any goroutine may use it.
	Limit atomic.Uint64
	// Memory is the value of eval.MemoryLimit in MiB, or 0 until the cluster has format.CommandMemory. It is used like Limit.
	Memory atomic.Uint64
	// Info is used like Limit. Its value is immutable.
	Info atomic.Pointer[command.InfoSettings]
	// largeRead is lua.Limits.Large for the scripts of reads. Writes have an Allowance instead.
	largeRead sync.Mutex
	// leastReply replaces eval.MaxReply for reads unless it is 0; tests lower it.
	leastReply int
	// Progress is called at least every few thousand steps of a script in a log entry, on the goroutine that applies it. It may be nil.
	Progress func()
}

// ScriptLimit returns the value for Entry.ScriptLimit. l may be nil.
func (l *LongValues) ScriptLimit() uint64 {
	if l == nil {
		return 0
	}
	return l.Running.Limit.Load()
}

// Memory returns the value for Entry.Memory. l may be nil.
func (l *LongValues) Memory() uint64 {
	if l == nil {
		return 0
	}
	if mib := l.Running.Memory.Load(); mib != eval.DefaultMemory>>20 {
		return mib
	}
	return 0
}

// memoryOf returns the value for ApplyContext.Memory. mib is Entry.Memory.
func memoryOf(f format.Number, mib uint64) int {
	if !f.Has(format.CommandMemory) {
		return 0
	}
	return cmp.Or(int(mib)<<20, eval.DefaultMemory)
}

// Memory implements eval.View.
func (v *writeView) Memory() eval.Memory {
	bounds := v.m.bounds()
	bounds.Copying = v.copying
	return bounds
}

func (m *ApplyContext) bounds() eval.Memory {
	return eval.Memory{Limit: m.Memory, Reply: cmp.Or(m.Memory, eval.MaxReply), Allowance: m.allowance}
}

// beginCommand sets the limits of the next command.
func (v *writeView) beginCommand() {
	v.m.Tx.beginCommand()
	v.overwrite.valid = false
	v.read, v.maxRead, v.held = 0, v.mostRead(), 0
	if v.Format().Has(format.CountedMemory) && !v.m.Accepted {
		v.maxHeld = v.m.Memory
		v.m.history.BeginCommand(v.m.Memory)
	}
}

// heldTooMuch returns the error text for a command that has held more than some bytes.
func heldTooMuch(m eval.Memory, bytes int) string {
	return m.Named(fmt.Sprintf("ERR the command has no effect, because it would need more than %d MiB of memory", bytes>>20))
}

// Memory implements eval.View. A read changes nothing, so it has room for a longer reply than a low limit permits.
func (v *readView) Memory() eval.Memory {
	if v.r.Known == nil {
		return eval.FixedMemory
	}
	limit := int(v.r.Known.Running.Memory.Load()) << 20
	return eval.Memory{Limit: limit, Reply: max(limit, cmp.Or(v.r.Known.Running.leastReply, eval.MaxReply))}
}

// Emit implements eval.View. The effects of a command, such as its messages, may take as much memory as its changes.
func (v *writeView) Emit(words ...[]byte) {
	v.view.Emit(words...)
	v.allowance.Need(len(v.emitted))
	if v.m.Memory > 0 && v.m.Tx.limit > 0 && len(v.emitted) > v.m.Tx.maxCommand {
		panic(errTooMuch)
	}
	v.noteMessage(words)
}

// mostRead returns the size of the elements that a command may read. With a limit beyond maxCommandBytes, it is more than it may change.
func (v *writeView) mostRead() int {
	if v.m.Memory > maxCommandBytes {
		return v.m.Memory
	}
	return v.m.Tx.maxCommand
}

// mostRead returns the size of the records and elements that a read may read. It grows with a limit above the default.
func (v *readView) mostRead() int {
	return max(maxReadBytes, v.Memory().Limit*(maxReadBytes/eval.DefaultMemory))
}

// mostHeld returns the memory that a read may hold.
func (v *readView) mostHeld() int {
	m := v.Memory()
	return max(cmp.Or(m.Limit, eval.DefaultMemory), m.Reply)
}

// exceeded describes the limit of a command that has read or changed too much. fixed is that of a format without format.CommandMemory.
func (v *writeView) exceeded(fixed int) string {
	if v.m.Memory > maxCommandBytes && v.read <= v.m.Memory {
		return tooMuch(maxCommandBytes) + "; no write can change more"
	}
	return v.Memory().Named(tooMuch(cmp.Or(v.m.Memory, fixed)))
}

// ScriptLimits implements eval.View.
func (v *writeView) ScriptLimits() eval.ScriptLimits {
	l := eval.ScriptLimits{Milliseconds: cmp.Or(v.m.ScriptLimit, command.DefaultScriptTimeLimit)}
	if v.allowance != nil {
		l.Large, l.LargeBytes = (*largeScript)(v.allowance), v.allowance.Bytes
	}
	if long := v.m.Long; long != nil && long.Running.Progress != nil {
		l.Interrupt = func() bool { long.Running.Progress(); return false }
	}
	if v.m.dry != nil {
		l.Interrupt = v.m.dry.interrupt(v)
	}
	return l
}

// sliceWork is about the work of a script between two calls of Interrupt.
const sliceWork = 160_000

// ScriptLimits implements eval.View.
func (v *readView) ScriptLimits() eval.ScriptLimits {
	l := eval.ScriptLimits{Milliseconds: cmp.Or(int(v.r.Known.ScriptLimit()), command.DefaultScriptTimeLimit), Format: v.r.Format}
	if v.maxWork > 0 {
		work := v.work
		l.Interrupt = func() bool {
			if work += sliceWork; work > v.maxWork {
				v.err = errSlow
			}
			return v.err != nil
		}
		l.Large = (*slowerClass)(v)
	} else if v.r.Known != nil {
		l.Large = &v.r.Known.Running.largeRead
	}
	return l
}

// slowerClass is the lua.Limits.Large of a read in a class with a bound. Only the slower classes may wait for other scripts.
type slowerClass readView

func (v *slowerClass) Lock()   { (*readView)(v).fail(errSlow) }
func (v *slowerClass) Unlock() {}
