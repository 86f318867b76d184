package eval

import (
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
)

// RedisMaxValue is the length of the longest string of Redis with its default settings.
const RedisMaxValue = 512 << 20

// WithMaxValue returns the error text of Redis for a string that would be longer than View.MaxValue, followed by this limit.
func WithMaxValue(v View, problem string) string {
	if !v.Format().Has(format.NamedMaxValue) {
		return problem
	}
	return problem + "; the limit of a string is " + strconv.Itoa(v.MaxValue()) + " bytes (--max-value)"
}
