package migrate

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// evictionsEvery is the interval at which a follower asks the target whether it has evicted keys.
const evictionsEvery = 10 * time.Second

// alarm tells of a follower's trouble when it happens, so that the user can mend it before the writers wait for the cut-over.
type alarm struct {
	p         *Progress
	evictions *evictionWatch // nil after it has found some
	askAt     time.Time
	told      map[string]bool // up to maxRefusals lines
}

// ring prints the trouble in the Progress that is new, and resets it. The last comparison finds the trouble again that is left.
func (a *alarm) ring(ctx context.Context) {
	if a.evictions != nil && time.Now().After(a.askAt) {
		if a.evictions.report(ctx, a.p) {
			a.evictions = nil
		}
		a.askAt = time.Now().Add(evictionsEvery)
	}
	for _, reason := range a.p.lacking {
		a.tell(reason.Error())
	}
	for _, line := range a.p.refusals {
		a.tell("a key cannot be copied: " + strings.TrimSpace(line))
	}
	a.p.reset()
}

func (a *alarm) tell(line string) {
	if a.told[line] || len(a.told) == maxRefusals {
		return
	}
	a.told[line] = true
	fmt.Fprintln(a.p.log, line)
	if len(a.told) == maxRefusals {
		fmt.Fprintln(a.p.log, "further trouble is reported only at the end")
	}
}

// verdict describes the copy so far.
func (a *alarm) verdict() string {
	if len(a.told) > 0 || a.p.dropped.eternal {
		return "the copy is incomplete"
	}
	return "all keys are copied"
}
