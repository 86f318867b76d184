//go:build soak

package e2e

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// jobQueues are workers with a producer each. Their own pauses after an error come on top of the cluster's.
var jobQueues = []applicationKind{
	{"Celery", endless("/usr/bin/python3", "programs/failover_celery.py")},
	{"Sidekiq", func(t *testing.T, a *application, addresses []string, env ...string) {
		queue := fmt.Sprint("of", len(addresses))
		a.run(t, exec.Command("sidekiq", "-r", "./programs/failover_sidekiq.rb", "-q", queue),
			append(env, "QUEUE="+queue, "ADDRESSES="+strings.Join(addresses, " "))...)
	}},
}

// Work goes on within 2 s after the death of a node, and within 10 s if it is cut off.
func TestFailoverTimes(t *testing.T) {
	for _, c := range []struct {
		name      string
		libraries []applicationKind
		cut       bool
		limit     time.Duration
	}{
		{"clients/killed", quickLibraries, false, 2 * time.Second},
		{"clients/cut off", quickLibraries, true, 10 * time.Second},
		{"queues/killed", jobQueues, false, 2 * time.Second},
		{"queues/cut off", jobQueues, true, 10 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFailoverCluster(t)
			fault := f.kill
			if c.cut {
				fault = f.cut
			}
			for name, took := range f.survive(t, c.libraries, fault) {
				if took > c.limit {
					t.Errorf("%s went on after %v, want at most %v", name, took, c.limit)
				}
			}
		})
	}
}
