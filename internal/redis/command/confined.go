package command

import (
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/lua"
	"github.com/quorddb/quord/internal/redis/script"
)

// maxConfined is the length in bytes of the longest script that Confined examines.
const maxConfined = 64 << 10

// Confined reports whether the text of a script proves that it uses only its declared keys, and publishes nothing.
func Confined(text []byte) bool {
	if len(text) > maxConfined {
		return false
	}
	calls, ok := script.Calls(text)
	return ok && !slices.ContainsFunc(calls, func(c []lua.Operand) bool { return !confinedCall(c) })
}

// confinedCall reports whether all keys of a command are elements of KEYS, whatever its other arguments are.
func confinedCall(operands []lua.Operand) bool {
	if len(operands) == 0 {
		return false
	}
	args := make([][]byte, len(operands))
	for i, o := range operands {
		args[i] = []byte(o.Text)
	}
	s := Resolve(args)
	switch {
	case s != nil && s.Name == "time":
		return true
	case s == nil, s.Where != eval.Tablet, s.First == 0, s.Derived:
		return false
	case s.Count > 0, s.Keyword != "", s.Target != nil, s.Destination != nil: // other arguments tell where the keys are
		return false
	case operands[len(operands)-1].Several && (s.Last < 0 || s.Last >= len(operands)-1):
		return false
	}
	return !slices.ContainsFunc(s.KeyPositions(args), func(at int) bool { return operands[at].ElementOf != "KEYS" })
}

// SlotCall returns the script of a form of EVAL or EVALSHA that declares keys, all in one slot. text is nil for EVALSHA. It returns false
// for any other command.
func SlotCall(c *eval.Command, l *slot.Layout) (d script.Digest, text []byte, ok bool) {
	if !c.Spec.IsScript() {
		return d, nil, false
	}
	first, last, _ := c.Spec.KeyRange(c.Args)
	if first > last {
		return d, nil, false
	}
	for _, key := range c.Args[first+1 : last+1] {
		if l.Slot(c.Database, key) != l.Slot(c.Database, c.Args[first]) {
			return d, nil, false
		}
	}
	switch c.Spec.Public().Name {
	case "eval", "eval_ro":
		return script.DigestOf(c.Args[1]), c.Args[1], true
	case "evalsha", "evalsha_ro":
		d, ok = script.ParseDigest(c.Args[1])
	}
	return d, nil, ok
}
