package jsontext

import (
	"errors"
	"fmt"
)

// The bounds of a document and of a command. They are part of the format.
const (
	// MaxSize is the length of the longest canonical text in bytes. One request restores it from a backup.
	MaxSize = 32 << 20
	// MaxDepth is the number of arrays and objects that may enclose each other.
	MaxDepth = 128
	// MaxWork is the work of one command: about a second.
	MaxWork = 1 << 30
)

// The errors for these bounds.
var (
	ErrTooLarge = fmt.Errorf("a JSON document may take at most %d bytes", MaxSize)
	ErrTooDeep  = fmt.Errorf("recursion limit exceeded: a JSON document may be nested %d deep", MaxDepth)
	ErrWork     = errors.New("the command takes more than a second of counted work; use a narrower path or a smaller value")
)

// Meter counts and bounds the work on JSON. Its unit is about a nanosecond, but the count follows from the input alone, so all
// replicas give up at the same step.
type Meter struct {
	// Left is the work that remains. It is negative once the work has exceeded its bound.
	Left int64
	// Overflows lets the count of states in a regular expression overflow, as it does without format.CountedRepeats.
	Overflows bool
	// Total gets all work, too, and the memory, unless it is nil.
	Total interface {
		Spend(n int) (sum int)
		Hold(bytes int)
	}
}

// Hold counts memory that the caller is about to keep; a negative number gives it back. Total may panic to end the evaluation.
func (m *Meter) Hold(bytes int) {
	if m.Total != nil {
		m.Total.Hold(bytes)
	}
}

// Spend counts work, and reports whether the sum is still within the bound.
func (m *Meter) Spend(n int) bool {
	m.Left -= int64(n)
	if m.Total != nil {
		m.Total.Spend(n)
	}
	return m.Left >= 0
}

// Err returns ErrWork once the work has exceeded its bound, and otherwise nil.
func (m *Meter) Err() error {
	if m.Left < 0 {
		return ErrWork
	}
	return nil
}
