// Package noun writes a number with its noun, for messages.
package noun

import (
	"fmt"
	"strings"
)

// Count returns "1 key" or "2 keys", and also "2 indexes" and "2 libraries".
func Count[N int | int64](n N, one string) string {
	many := one + "s"
	switch {
	case strings.HasSuffix(one, "x"):
		many = one + "es"
	case len(one) > 1 && one[len(one)-1] == 'y' && !strings.ContainsRune("aeou", rune(one[len(one)-2])):
		many = one[:len(one)-1] + "ies"
	}
	return Phrase(n, one, many)
}

// Phrase is like Count with both forms given, as for "1 replica is" and "2 replicas are".
func Phrase[N int | int64](n N, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}
