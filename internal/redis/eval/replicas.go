package eval

import (
	"math"

	"github.com/quorddb/quord/internal/redis/resp"
)

// ReplicasOption returns the number of replicas in the words after key and value, or 0 if there are none.
func ReplicasOption(words [][]byte, option string) (n uint8, problem string) {
	if len(words) == 0 {
		return 0, ""
	}
	if len(words) != 2 || !EqualFold(words[0], option) {
		return 0, ErrSyntax
	}
	v, ok := resp.ParseInt(words[1])
	if !ok || v < 1 || v > math.MaxUint8 {
		return 0, ErrNotInteger
	}
	return uint8(v), ""
}

// WantedCopies returns the number of replicas on which the client wants the write of a command with a CopiesOption, or 0 if the arguments do
// not say.
func (s *Spec) WantedCopies(args [][]byte) uint8 {
	n, _ := ReplicasOption(args[min(s.CopiesOption, len(args)):], "w") // evaluation refuses a wrong one
	return n
}

// WantedAnswers returns the number of replicas whose answers the client wants to be compared for a read with an AnswersOption, or 0 if the
// arguments do not say.
func (s *Spec) WantedAnswers(args [][]byte) uint8 {
	n, _ := ReplicasOption(args[min(s.AnswersOption, len(args)):], "r") // evaluation refuses a wrong one
	return n
}
