package ft

import (
	"math"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// words reads the arguments of a command. Its first error drops the remaining ones, which ends all loops.
type words struct {
	rest [][]byte
	err  error
}

func (w *words) more() bool { return len(w.rest) > 0 }

// abort notes an error, unless it is nil.
func (w *words) abort(err error) {
	if w.err == nil && err != nil {
		w.rest, w.err = nil, err
	}
}

func (w *words) fail(format string, args ...any) { w.abort(refuse(format, args...)) }

// accept reads the next word if it is a keyword, which is given in lower case. It reports whether it was.
func (w *words) accept(keyword string) bool {
	found := w.more() && eval.EqualFold(w.rest[0], keyword)
	if found {
		w.rest = w.rest[1:]
	}
	return found
}

// nextIs reports whether the next word is one of some keywords, and does not read it.
func (w *words) nextIs(keywords ...string) bool {
	return w.more() && slices.ContainsFunc(keywords, func(keyword string) bool { return eval.EqualFold(w.rest[0], keyword) })
}

// next reads the value of an option.
func (w *words) next(option string) string {
	if !w.more() {
		w.fail("Bad arguments for %s: Expected an argument, but none provided", option)
		return ""
	}
	word := w.rest[0]
	w.rest = w.rest[1:]
	return string(word)
}

// integer reads a value of at least lowest, and replaces one beyond 32 bits by the highest that they hold. Like Redis it accepts 5.0,
// which redis-py sends for MAXIDLE.
func (w *words) integer(option string, lowest int) int {
	const longest = 32
	word := w.next(option)
	n, ok := resp.ParseInt(word)
	if !ok && len(word) <= longest {
		f, err := strconv.ParseFloat(word, 64)
		if ok = err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<62; ok {
			n = int64(f)
		}
	}
	if !ok || n < int64(lowest) {
		w.fail("Bad arguments for %s: expected an integer of at least %d, got `%.64s`", option, lowest, word)
		return lowest
	}
	return int(min(n, math.MaxInt32))
}

// maxNumber is the highest result of number.
const maxNumber = math.MaxFloat64

// number reads a finite value of at least lowest.
func (w *words) number(option string, lowest float64) float64 {
	word := w.next(option)
	n, ok := eval.ParseScore([]byte(word))
	switch {
	case !ok || math.Abs(n) > maxNumber:
		w.fail("Bad arguments for %s: expected a finite number, got `%.64s`", option, word)
	case n < lowest:
		w.fail("Bad arguments for %s: expected at least %g, got `%.64s`", option, lowest, word)
	}
	return n
}

// counted reads a number, and returns so many words after it.
func (w *words) counted(option string) [][]byte {
	n := w.integer(option, 0)
	if n > len(w.rest) {
		w.fail("Bad arguments for %s: Expected %d arguments, but %d follow", option, n, len(w.rest))
		return nil
	}
	list := w.rest[:n]
	w.rest = w.rest[n:]
	return list
}
