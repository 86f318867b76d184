package command

import (
	"fmt"
	"strconv"
)

// redisMaxValue is the length of the longest string of Redis with its default settings.
const redisMaxValue = 512 << 20

// withMaxValue returns the error text of Redis for a string that would be longer than View.MaxValue, followed by this limit.
func withMaxValue(v View, problem string) string {
	if hidesMaxValue(v) {
		return problem
	}
	return problem + "; the limit of a string is " + strconv.Itoa(v.MaxValue()) + " bytes (--max-value)"
}

// maxCompound bounds the arguments of a script's write to a hash or a stream together. A field or an entry consists of several, and
// has to fit into one request of a restore.
const maxCompound = 47 << 20

// oversize returns the error for a write of a script that no client could send, or "". Its data would not come back from an export.
func oversize(v View, s *Spec, args [][]byte) string {
	if !s.IsWrite() || takesAnyArgument(v) {
		return ""
	}
	total := 0
	for _, arg := range args {
		if len(arg) > v.MaxValue() {
			return fmt.Sprintf("ERR an argument of %d bytes is over the limit of %d bytes for a value (--max-value)", len(arg), v.MaxValue())
		}
		total += len(arg)
	}
	if total > maxCompound && s.Categories&(HashCategory|StreamCategory) != 0 {
		return fmt.Sprintf("ERR a command of %d bytes is over the limit of %d bytes for all of its arguments", total, maxCompound)
	}
	return ""
}
