package statemachine

import "errors"

// ReadClass bounds the work of each command of a read. A node tries a read in the class Quick first, and again in the next class if it
// exceeds the bound. Each class has goroutines of its own, so a read waits only for others of its size, which nothing has to estimate.
// The zero value has no bound.
type ReadClass uint8

// The classes. Medium allows 16 times the work of Quick, so the repetitions waste little.
const (
	Huge   ReadClass = iota // no bound; a node runs one of these at a time, because of their memory
	Slow                    // no bound of the work, but it copies only a part of eval.MemoryLimit from long strings
	Medium                  // about 50 ms
	Quick                   // about 3 ms, or 20,000 short elements

	ReadClasses = int(Quick) + 1
)

// Next returns the class for a read that has exceeded the bound of c.
func (c ReadClass) Next() ReadClass { return c - 1 }

func (c ReadClass) maxWork() int { return [...]int{Medium: 32 << 20, Quick: 2 << 20}[c] }

// slowCopyShare is the share of eval.MemoryLimit that a read of the class Slow may copy from long strings.
const slowCopyShare = 4

// errSlow means that a command has exceeded the bound of its ReadClass.
var errSlow = errors.New("statemachine: the read needs a slower class")

// checkWork panics with errSlow if the current command has exceeded its bound. It also checks the Allowance of a write.
func (v *view) checkWork() {
	if v.maxWork > 0 && v.work > v.maxWork {
		panic(errSlow)
	}
	v.checkAllowance()
}
