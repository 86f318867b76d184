package growth

import "time"

// recovery is how many times as fast a Strain falls as it rises.
const recovery = 10

// Strain is the time for which a tablet has been busy. A short pause in a long load takes only a part of it away.
type Strain time.Duration

// Measure adds an interval. The result exceeds Limits.Lasting by at most that interval, so it falls below it when the load ends.
func (s *Strain) Measure(l Limits, interval time.Duration, busy bool) {
	switch before := min(*s, Strain(l.Lasting)); {
	case !busy:
		*s = max(before-recovery*Strain(interval), 0)
	case before == 0:
		*s = 1 // the load may have begun late in this interval
	default:
		*s = before + Strain(interval)
	}
}
