package eval

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errTimeoutFloat    = "ERR timeout is not a float or out of range"
	ErrTimeoutNegative = "ERR timeout is negative"
	errTimeoutRange    = "ERR timeout is out of range"
)

// Blocking describes how a command waits for data.
type Blocking struct {
	// Timeout returns how long the command waits; 0 means forever. It returns false if the command does not wait, or if its
	// arguments are invalid, which its evaluation reports.
	Timeout func(args [][]byte) (time.Duration, bool)
	// Question returns the arguments of the condition behind the two numbers, and its name before them. A condition replies with the number
	// of clients that could have a result now. A negative reply means none, but that time alone changes this after as many milliseconds.
	Question func(args [][]byte) (name string, rest [][]byte)
}

// Condition returns the condition for a command with the given arguments.
func (b *Blocking) Condition(args [][]byte, wait, waited time.Duration) [][]byte {
	name, rest := b.Question(args)
	begin := [][]byte{[]byte(name), strconv.AppendInt(nil, wait.Milliseconds(), 10), strconv.AppendInt(nil, waited.Milliseconds(), 10)}
	return append(begin, rest...)
}

// Decline returns the arguments that tell the leader that the client of a condition has gone: those of the condition, with a negative
// wait.
func Decline(condition [][]byte) [][]byte {
	args := slices.Clone(condition)
	args[1] = []byte("-1")
	return args
}

// HasWaited changes a condition to that of a client that has waited, so that it does not report a value of another type.
func HasWaited(condition [][]byte) { condition[2] = []byte("1") }

// ConditionStart is the position of the arguments of a condition behind the two numbers.
const ConditionStart = 3

// ConditionTimes returns the two numbers of a condition. ok is false if args are those of another command.
func (s *Spec) ConditionTimes(args [][]byte) (wait, waited time.Duration, ok bool) {
	if s == nil || s.Route != ToWait || len(args) < ConditionStart {
		return 0, 0, false
	}
	number, _, _ := bytes.Cut(args[1], ticketMark)
	n, _ := resp.ParseInt(number)
	m, _ := resp.ParseInt(args[2])
	return time.Duration(n) * time.Millisecond, time.Duration(m) * time.Millisecond, true
}

// IsNothing reports whether the reply to a command that waits says that there is no data yet.
func IsNothing(reply []byte) bool {
	return string(reply) == "_\r\n" || string(reply) == "*-1\r\n"
}

// Waits reports whether the command waits for data if it finds none.
func (c *Command) Waits() (waits bool) {
	if c.Spec != nil && c.Spec.Blocking != nil {
		_, waits = c.Spec.Blocking.Timeout(c.Args)
	}
	return waits
}

// FoundNothing reports whether the command has to wait after this reply.
func (c *Command) FoundNothing(reply []byte) bool { return IsNothing(reply) && c.Waits() }

// parseSeconds parses a timeout in seconds, which may have decimals. problem is the error text, or empty.
func parseSeconds(b []byte) (d time.Duration, problem string) {
	seconds, ok := ParseScore(b)
	switch {
	case !ok:
		return 0, errTimeoutFloat
	case seconds < 0:
		return 0, ErrTimeoutNegative
	case seconds >= math.MaxInt64/float64(time.Second):
		return 0, errTimeoutRange
	}
	// A short timeout must not become 0, which means forever.
	return max(time.Duration(math.Ceil(seconds*1000)), 0) * time.Millisecond, ""
}

// SecondsAt returns the Timeout of a command whose argument at position i is a timeout in seconds. A negative i counts from the
// end.
func SecondsAt(i int) func(args [][]byte) (time.Duration, bool) {
	return func(args [][]byte) (time.Duration, bool) {
		at := i
		if i < 0 {
			at += len(args)
		}
		d, problem := parseSeconds(args[at])
		return d, problem == ""
	}
}

// UnlessWrong is a Timeout for a command that does not wait if check finds a problem; see Waits.
func UnlessWrong(check func(args [][]byte) (problem string), timeout func(args [][]byte) (time.Duration, bool)) func(args [][]byte) (time.Duration, bool) {
	return func(args [][]byte) (time.Duration, bool) {
		d, waits := timeout(args)
		return d, waits && check(args) == ""
	}
}

// Waits returns the evaluation of a command that waits: that of the same command without the timeout, which is the argument at
// position i. check, which may be nil, returns the error for the other arguments; Redis looks at them first.
func Waits(i int, check func(args [][]byte) (problem string), evaluate Func, without func(args [][]byte) [][]byte) Func {
	return func(v View, args [][]byte, out []byte) []byte {
		if check != nil {
			if problem := check(args); problem != "" {
				return resp.AppendError(out, problem)
			}
		}
		at := i
		if i < 0 {
			at += len(args)
		}
		if _, problem := parseSeconds(args[at]); problem != "" {
			return resp.AppendError(out, problem)
		}
		return evaluate(v, without(args), out)
	}
}

// ElementsOf returns the condition of a command that removes an element of one of its keys. kind is the name of a Type.
func ElementsOf(kind string, keys func(args [][]byte) [][]byte) func(args [][]byte) (name string, rest [][]byte) {
	return func(args [][]byte) (string, [][]byte) {
		return "_elements", slices.Concat([][]byte{[]byte(kind)}, keys(args))
	}
}

// Rivals returns a text that the conditions of clients have in common if an element of a key is only for one of them. It is empty if
// all of them can have the data, like those of XREAD.
func Rivals(condition [][]byte) string {
	kind := condition[ConditionStart]
	n, isNumber := resp.ParseInt(kind) // _entries has the number of streams there, and perhaps a group at the end
	switch {
	case !isNumber:
		return string(kind)
	case len(condition) > ConditionStart+1+2*int(n):
		return "group " + string(condition[len(condition)-1])
	}
	return ""
}

// ForAll is the result of a condition if all waiting clients can have the data.
const ForAll = math.MaxInt32
