package statemachine

import (
	"cmp"
	"sync/atomic"

	"github.com/quorddb/quord/internal/redis/command"
)

// RunningScripts holds a node's settings for the scripts that it runs. The zero value has the defaults.
type RunningScripts struct {
	// Limit is the value of command.ScriptTimeLimit, or 0 for its default. It holds for reads, and for the entries that this node
	// proposes. Any goroutine may use it.
	Limit atomic.Uint64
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

// ScriptLimits implements command.View.
func (v *writeView) ScriptLimits() command.ScriptLimits {
	l := command.ScriptLimits{Milliseconds: cmp.Or(v.m.ScriptLimit, command.DefaultScriptTimeLimit)}
	if long := v.m.Long; long != nil && long.Running.Progress != nil {
		l.Interrupt = func() bool { long.Running.Progress(); return false }
	}
	return l
}

// sliceWork is about the work of a script between two calls of Interrupt.
const sliceWork = 160_000

// ScriptLimits implements command.View.
func (v *readView) ScriptLimits() command.ScriptLimits {
	l := command.ScriptLimits{Milliseconds: cmp.Or(int(v.r.Known.ScriptLimit()), command.DefaultScriptTimeLimit)}
	if v.maxWork > 0 {
		work := v.work
		l.Interrupt = func() bool {
			if work += sliceWork; work > v.maxWork {
				v.err = errSlow
			}
			return v.err != nil
		}
	}
	return l
}
