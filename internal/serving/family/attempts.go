package family

import (
	"maps"
	"time"
)

const (
	// The pause after an attempt to learn a prefix begins at firstPause, and grows fourfold up to lastPause. Each attempt reads the
	// names of all keys.
	firstPause, lastPause = 10 * time.Second, 12 * time.Hour
	// aloneFrom is the number of attempts after which a prefix is tried alone, so that it holds up no other.
	aloneFrom = 2
	// maxAttempts is the number of prefixes for which the leader remembers an attempt to move them.
	maxAttempts = 1024
)

// Attempts spaces the attempts of the system group's leader to learn families. One that has succeeded is not proposed again, so it needs
// no outcome. A new leader begins anew.
type Attempts struct{ tried map[string]attempts }

type attempts struct {
	count int
	pause time.Duration
	next  time.Duration
}

// Begin takes the result of Cluster.Choose, and returns the prefixes to try now.
func (a *Attempts) Begin(now time.Duration, chosen []Proposal) (prefixes []string) {
	if len(chosen) == 0 {
		return nil
	}
	if a.tried == nil {
		a.tried = map[string]attempts{}
	}
	maps.DeleteFunc(a.tried, func(_ string, t attempts) bool { return now > t.next+t.pause })
	for _, p := range chosen {
		t, known := a.tried[p.Prefix]
		alone := t.count >= aloneFrom
		if now < t.next || alone && len(prefixes) > 0 || !known && len(a.tried) >= maxAttempts {
			continue
		}
		pause := min(max(4*t.pause, firstPause), lastPause)
		a.tried[p.Prefix] = attempts{t.count + 1, pause, now + pause}
		if prefixes = append(prefixes, p.Prefix); alone {
			break
		}
	}
	return prefixes
}
