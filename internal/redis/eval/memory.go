package eval

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
)

// MemoryLimit is the name of the parameter of CONFIG SET that bounds the memory of a script or a command. The other constants are its values
// in bytes. With the value 0, the smallest member of the cluster decides.
const (
	MemoryLimit                         = "command-memory-limit"
	MinMemory, DefaultMemory, MaxMemory = 8 << 20, 256 << 20, 1 << 30
)

// MaxReply is Memory.Reply in a format without format.CommandMemory. It is larger than the longest value, and smaller than a frame.
const MaxReply = 51 << 20

// Memory bounds a command, in bytes. A short command may name a long value a million times.
type Memory struct {
	// Limit is the value of MemoryLimit, or 0 in a format with fixed limits.
	Limit int
	// Reply bounds the reply of a command, and a result that it collects before it stores it.
	Reply int
	// Copying is set for the command of a restore or an import. Its data was accepted once, perhaps with other limits.
	Copying bool
	// Allowance may be nil.
	Allowance Allowance
}

// Allowance lets a write wait while other tablets of its node use much memory.
type Allowance interface {
	// Need announces memory that no counted work stands for. It may panic to end the evaluation, which then begins again later.
	Need(bytes int)
}

// Need calls the Allowance for a size that is worth it. It changes no result.
func (m Memory) Need(bytes int) {
	if bytes > LongValue && m.Allowance != nil {
		m.Allowance.Need(bytes)
	}
}

// FixedMemory is the Memory of a format without format.CommandMemory.
var FixedMemory = Memory{Reply: MaxReply}

// Named adds the name of the setting to the error text for a bound that follows from it.
func (m Memory) Named(problem string) string {
	if m.Limit == 0 {
		return problem
	}
	return problem + " (CONFIG SET " + MemoryLimit + ")"
}

// MostArguments returns the size that the arguments of a write may have with a value of MemoryLimit. A node has six times that memory. On their
// way through the connection, the log, the peers and the store, it holds up to sixteen copies of them, beside its other work.
func MostArguments(limit int) int {
	const otherWork = 24 << 20
	return max((limit-otherWork)/16*6, MinMemory)
}

// Growing returns a bound that is least up to the default of MemoryLimit, and grows with it. named is like Memory.Named for this bound.
func Growing(v View, least int) (bound int, named func(problem string) string) {
	m := v.Memory()
	if !v.Format().Has(format.GrowingBounds) {
		m = FixedMemory
	}
	return max(least, int(int64(least)*int64(m.Limit)/DefaultMemory)), m.Named
}

// Peeker is a View for which a record costs less without its value, like that of the coordinator.
type Peeker interface {
	// Peek is like View.Get, but the record may lack its value.
	Peek(key []byte) (record.Record, bool)
}

// Peek is like View.Get for a command that needs no value: only whether the key exists, its kind or its expiry.
func Peek(v View, key []byte) (record.Record, bool) {
	if p, ok := v.(Peeker); ok {
		return p.Peek(key)
	}
	return v.Get(key)
}
