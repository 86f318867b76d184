//go:build soak

package e2e

import (
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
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

// Workers that wait for jobs at the plain port live through 15 s without a majority, and take the next job.
func TestWorkersOutliveAnOutage(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 3, Password: applicationPassword})
	ctx, addr := within(t, 5*time.Minute, "the outage"), c.Nodes[0].Addr
	workers := map[*application]io.WriteCloser{}
	for name, cmd := range map[string]*exec.Cmd{
		"BullMQ":  exec.Command("node", "programs/failover_bullmq.js", addr),
		"Celery":  exec.Command("/usr/bin/python3", "programs/failover_celery.py", addr),
		"Sidekiq": exec.Command("sidekiq", "-r", "./programs/failover_sidekiq.rb"),
	} {
		a := &application{name: name}
		in, err := cmd.StdinPipe()
		must(t, err)
		a.run(t, cmd, "QUEUE=default", "ADDRESSES="+addr)
		_, err = io.WriteString(in, "\n")
		must(t, err)
		workers[a] = in
	}
	for a := range workers {
		a.await(t, time.Time{})
	}
	operator := redis.NewClient(&redis.Options{Addr: addr, Password: applicationPassword})
	defer operator.Close()
	until(ctx, t, func() bool { // Celery has acknowledged its job, and BullMQ has completed its own
		return operator.Exists(ctx, "unacked").Val() == 0 && operator.Exists(ctx, "bull:mail:completed").Val() == 1
	}, func() string { return "the first jobs have not ended" })

	for _, n := range c.Nodes[1:] {
		must(t, n.Kill())
	}
	begun := time.Now()
	until(ctx, t, func() bool {
		if operator.Incr(ctx, "probe").Err() == nil {
			t.Fatal("a write has succeeded without a majority")
		}
		return time.Since(begun) >= 15*time.Second
	}, func() string { return "the probe does not end" })
	for _, n := range c.Nodes[1:] {
		must(t, n.Start())
	}
	back := time.Now()
	for _, in := range workers {
		must(t, in.Close())
	}
	for a := range workers {
		t.Logf("%s went on after %v, with %s", a.name, a.await(t, back).Round(10*time.Millisecond), a.complaints())
	}
}
