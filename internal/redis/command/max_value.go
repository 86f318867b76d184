package command

import (
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
)

// redisMaxValue is the length of the longest string of Redis with its default settings.
const redisMaxValue = 512 << 20

// withMaxValue returns the error text of Redis for a string that would be longer than View.MaxValue, followed by this limit.
func withMaxValue(v View, problem string) string {
	if !v.Format().Has(format.NamedMaxValue) {
		return problem
	}
	return problem + "; the limit of a string is " + strconv.Itoa(v.MaxValue()) + " bytes (--max-value)"
}
