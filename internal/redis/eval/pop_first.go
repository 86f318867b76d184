package eval

import "github.com/quorddb/quord/internal/redis/resp"

const (
	ErrKeyCount  = "ERR numkeys should be greater than 0"
	ErrPopCount  = "ERR count should be greater than 0"
	ErrLimitSign = "ERR LIMIT can't be negative"
)

// PopFirst holds the arguments of LMPOP and ZMPOP, which remove elements from the first collection that has any.
type PopFirst struct {
	Keys [][]byte
	// Far is set for the second of the two ends: RIGHT or MAX.
	Far   bool
	Count int
}

// Parse parses the arguments from the number of keys on. near and far are the words for the two ends.
func (p *PopFirst) Parse(words [][]byte, near, far string) (problem string) {
	n, ok := resp.ParseInt(words[0])
	if !ok || n < 1 {
		return ErrKeyCount
	}
	if n >= int64(len(words)-1) {
		return ErrSyntax
	}
	p.Keys, words = words[1:n+1], words[n+1:]
	p.Far = EqualFold(words[0], far)
	if !p.Far && !EqualFold(words[0], near) {
		return ErrSyntax
	}
	p.Count = 1
	switch words = words[1:]; {
	case len(words) == 0:
		return ""
	case len(words) == 1 || !EqualFold(words[0], "count"):
		return ErrSyntax
	}
	n, ok = resp.ParseInt(words[1])
	switch {
	case !ok || n < 1:
		return ErrPopCount
	case len(words) > 2:
		return ErrSyntax
	}
	p.Count = int(min(n, MaxCount))
	return ""
}
