package bench

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/resp"
)

// The words in Config.Command that stand for something else, as in redis-benchmark.
const (
	randomNumber = "__rand_int__" // the number of a random key, with as many digits as this has letters
	randomValue  = "__data__"
)

// template is a command whose arguments contain such words.
type template [][]part

// part is fixed text, or a word that is replaced.
type part struct {
	text string
	word string // randomNumber, randomValue, or "" for fixed text
}

func newTemplate(command []string) (t template) {
	for _, arg := range command {
		var parts []part
		for arg != "" {
			at, word := len(arg), ""
			for _, w := range []string{randomNumber, randomValue} {
				if i := strings.Index(arg, w); i >= 0 && i < at {
					at, word = i, w
				}
			}
			parts = append(parts, part{text: arg[:at]}, part{word: word})
			arg = arg[at+len(word):]
		}
		t = append(t, parts)
	}
	return t
}

// appendCommand appends the command in RESP. Each word gets a value of its own.
func (w *workload) appendCommand(b []byte, t template) []byte {
	b = resp.AppendArray(b, len(t))
	for _, parts := range t {
		w.arg = w.arg[:0]
		for _, p := range parts {
			switch p.word {
			case randomNumber:
				w.arg = appendDigits(w.arg, w.key())
			case randomValue:
				w.arg = append(w.arg, w.value()...)
			default:
				w.arg = append(w.arg, p.text...)
			}
		}
		b = resp.AppendBulk(b, w.arg)
	}
	return b
}
