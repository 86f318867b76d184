package command

import (
	"math"

	"github.com/quorddb/quord/internal/redis/resp"
)

// QUORD.GET, QUORD.PUT and QUORD.DEL work like GET, SET and DEL of one key. The option R n compares the answers of n replicas
// (Spec.WantedAnswers). The option W n makes the leader wait until n replicas have the write (Spec.WantedCopies).

func evalQuordGet(v View, args [][]byte, out []byte) []byte {
	if _, problem := replicasOption(args[2:], "r"); problem != "" {
		return resp.AppendError(out, problem)
	}
	return evalGet(v, args, out)
}

func evalQuordPut(v View, args [][]byte, out []byte) []byte {
	n, problem := replicasOption(args[3:], "w")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	start := len(out)
	out = set(v, "quord.put", args[1], args[2], &setOptions{}, out)
	if n > 0 && out[start] == '+' {
		out = resp.AppendInt(out[:start], int64(n)) // if fewer have it, the leader replaces the reply
	}
	return out
}

func evalQuordDel(v View, args [][]byte, out []byte) []byte {
	if _, problem := replicasOption(args[2:], "w"); problem != "" {
		return resp.AppendError(out, problem)
	}
	return evalDel(v, args[:2], out)
}

// replicasOption returns the number of replicas in the words after key and value, or 0 if there are none.
func replicasOption(words [][]byte, option string) (n uint8, problem string) {
	if len(words) == 0 {
		return 0, ""
	}
	if len(words) != 2 || !equalFold(words[0], option) {
		return 0, errSyntax
	}
	v, ok := resp.ParseInt(words[1])
	if !ok || v < 1 || v > math.MaxUint8 {
		return 0, errNotInteger
	}
	return uint8(v), ""
}

// WantedCopies returns the number of replicas on which the client wants the write of a command with a CopiesOption, or 0 if the arguments do
// not say.
func (s *Spec) WantedCopies(args [][]byte) uint8 {
	n, _ := replicasOption(args[min(s.CopiesOption, len(args)):], "w") // evaluation refuses a wrong one
	return n
}

// WantedAnswers returns the number of replicas whose answers the client wants to be compared for a read with an AnswersOption, or 0 if the
// arguments do not say.
func (s *Spec) WantedAnswers(args [][]byte) uint8 {
	n, _ := replicasOption(args[min(s.AnswersOption, len(args)):], "r") // evaluation refuses a wrong one
	return n
}
