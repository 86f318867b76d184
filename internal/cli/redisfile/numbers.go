package redisfile

import (
	"strconv"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// The scratch server rounds the long numbers of Valkey's documents. A replay remembers the results, and looks for them at its end. So it
// names the right keys, also after RENAME or a later change.

// noteLongNumbers remembers the long numbers in some JSON texts.
func (r *replay) noteLongNumbers(texts ...[]byte) {
	for _, text := range texts {
		for number := range keycopy.Numbers(text) {
			if keycopy.IsLong(number) && len(r.rounded) < maxRefused {
				f, _ := strconv.ParseFloat(string(number), 64) // IsLong has checked it
				r.rounded[f] = true
			}
		}
	}
}

// roundedIn returns a number in a document that may be the result of rounding, or "".
func (r *replay) roundedIn(k *keycopy.Key) string {
	if len(r.rounded) == 0 {
		return ""
	}
	for number := range keycopy.Numbers(k.Document()) {
		if f, _ := strconv.ParseFloat(string(number), 64); r.rounded[f] || len(r.rounded) == maxRefused {
			return string(number)
		}
	}
	return ""
}
