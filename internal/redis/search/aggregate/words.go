package aggregate

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/resp"
)

// words are the arguments of a command that are not yet parsed.
type words [][]byte

// is reports whether a word is the keyword, in any case. With equal lengths, only ASCII letters can match.
func is(word []byte, keyword string) bool {
	return len(word) == len(keyword) && strings.EqualFold(string(word), keyword)
}

// accept takes the next word if it is the keyword.
func (w *words) accept(keyword string) bool {
	if len(*w) == 0 || !is((*w)[0], keyword) {
		return false
	}
	*w = (*w)[1:]
	return true
}

// take takes the next word, which is an argument of the keyword.
func (w *words) take(keyword string) ([]byte, error) {
	if len(*w) == 0 {
		return nil, tooFewArguments(keyword)
	}
	word := (*w)[0]
	*w = (*w)[1:]
	return word, nil
}

// count takes a number that is not negative. It returns at most maxRows.
func (w *words) count(keyword string) (int, error) {
	word, err := w.take(keyword)
	if err != nil {
		return 0, err
	}
	n, ok := resp.ParseInt(word)
	if !ok {
		return 0, errorf("Bad arguments for %s: Could not convert argument to expected type", keyword)
	}
	if n < 0 {
		return 0, errorf("Bad arguments for %s: Value is outside acceptable bounds", keyword)
	}
	return int(min(n, maxRows)), nil
}

// counted takes a number, and returns so many words after it.
func (w *words) counted(keyword string) (words, error) {
	n, err := w.count(keyword)
	if err != nil {
		return nil, err
	}
	if n > len(*w) {
		return nil, tooFewArguments(keyword)
	}
	taken := (*w)[:n]
	*w = (*w)[n:]
	return taken, nil
}

// alias takes AS and returns the name after it. Without AS it returns byDefault.
func (w *words) alias(byDefault string) (string, error) {
	if !w.accept("AS") {
		return byDefault, nil
	}
	name, err := w.take("AS")
	return string(name), err
}

func tooFewArguments(keyword string) error {
	return errorf("Bad arguments for %s: Expected an argument, but none provided", keyword)
}
