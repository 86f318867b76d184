package statemachine

import "errors"

// ErrPostponed is returned for a write that needs more memory than its Allowance has. The Applier's State and its pending changes are then
// invalid. The caller discards the result of Flush, continues from the stored State (Restore), and applies the entries again later.
var ErrPostponed = errors.New("statemachine: the write has to wait for the memory of another one")

// Allowance bounds the memory of writes that are applied beside those of other tablets. A node has room for only one write that takes all of
// eval.MemoryLimit, and a short entry does not tell what it will take. An Allowance only delays a write, so replicas may have different ones.
//
// The counted work of a write stands for its memory, because it includes each byte that is read or written. A nil Allowance has no bound.
type Allowance struct {
	// Bytes is the memory that a write may take without asking.
	Bytes int
	// Claim asks for the right to take more, and reports whether it is granted.
	Claim func() bool

	granted, refused bool
}

// allows reports whether a write may take some bytes. After one refusal it refuses everything.
func (a *Allowance) allows(bytes int) bool {
	if a == nil {
		return true
	}
	if bytes > a.Bytes && !a.granted && !a.refused {
		a.granted = a.Claim()
		a.refused = !a.granted
	}
	return !a.refused
}

// Need ends the evaluation with a panic unless the write may take some bytes. It implements eval.Allowance.
func (a *Allowance) Need(bytes int) {
	if !a.allows(bytes) {
		panic(errTooMuch)
	}
}

// checkAllowance is like Allowance.Need for all that the view has done.
func (v *view) checkAllowance() {
	if v.allowance != nil {
		v.allowance.Need(v.work + v.besidesWork + v.held)
	}
}

// largeScript is the lua.Limits.Large of a write with an Allowance.
type largeScript Allowance

func (s *largeScript) Lock()   { (*Allowance)(s).Need(s.Bytes + 1) }
func (s *largeScript) Unlock() {}

// ApplyWithin is like Apply, and returns ErrPostponed if a write exceeds an Allowance.
func (a *Applier) ApplyWithin(allowance *Allowance, index uint64, e *Entry, onlyReplica bool) (r Result, err error) {
	if allowance == nil || e.Kind != Write {
		return a.Apply(index, e, onlyReplica)
	}
	a.allowance = allowance
	defer func() {
		a.allowance = nil
		if allowance.refused {
			_ = recover() // of the panic in Need, unless a command has turned it into a reply
			r, err = Result{}, ErrPostponed
		}
	}()
	return a.Apply(index, e, onlyReplica)
}
