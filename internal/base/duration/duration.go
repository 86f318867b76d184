// Package duration parses lengths of time as people write them in settings: like time.ParseDuration, and with days and
// weeks.
package duration

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

// longUnit matches a number of days or weeks at the beginning of a text.
var longUnit = regexp.MustCompile(`^(\d+(?:\.\d+)?)([dw])`)

var hoursOf = map[string]time.Duration{"d": 24, "w": 7 * 24}

// Parse returns the duration of a text such as 1500ms, 5m, 7d or 1d12h. A day has 24 hours. Spaces are ignored.
func Parse(text string) (time.Duration, error) {
	invalid := fmt.Errorf("duration %q: want a number with a unit, such as 1500ms, 30s, 5m, 12h or 7d", text)
	rest := strings.Join(strings.Fields(text), "")
	if spacedDigits.MatchString(text) {
		return 0, invalid
	}
	var sum time.Duration
	for m := longUnit.FindStringSubmatch(rest); m != nil; m = longUnit.FindStringSubmatch(rest) {
		asHours, err := time.ParseDuration(m[1] + "h")
		if err != nil || asHours > (math.MaxInt64-sum)/hoursOf[m[2]] {
			return 0, invalid
		}
		sum += asHours * hoursOf[m[2]]
		rest = rest[len(m[0]):]
		if rest == "" {
			return sum, nil
		}
		if rest[0] == '-' || rest[0] == '+' {
			return 0, invalid
		}
	}
	d, err := time.ParseDuration(rest)
	if err != nil || d > math.MaxInt64-sum {
		return 0, invalid
	}
	return sum + d, nil
}

// spacedDigits matches a space within a number, where it cannot be ignored.
var spacedDigits = regexp.MustCompile(`[\d.]\s+[\d.]`)
