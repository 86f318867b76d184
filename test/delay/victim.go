package delay

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// commandTimeout is the time limit for one command of the victim. If it is exceeded, the measurement fails.
const commandTimeout = time.Minute

// open returns a client of one node that never retries a command.
func open(n *cluster.Node) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: n.Addr, MaxRetries: -1, ReadTimeout: commandTimeout, WriteTimeout: commandTimeout, PoolSize: 1, DisableIdentity: true,
	})
}

// report is the result of one measurement.
type report struct {
	times   []time.Duration // of the victim's commands, sorted
	attacks int             // commands of the attackers that were answered
	refused int             // commands of the attackers that were refused
	failed  int             // commands of the victim that were refused and retried
	cpu     time.Duration   // used by all nodes together
}

// until retries a command of the victim while the cluster refuses it as overloaded. The whole sequence counts as one
// slow command.
func (r *report) until(send func() error) error {
	for {
		err := send()
		if err == nil || !refused(err) || err == redis.Nil {
			return err
		}
		r.failed++
	}
}

// measureVictim runs the attackers while a client writes and reads small values, in the attacked tablet and in others,
// through each node in turn. It ends when the victim has received enough answers, and each attack at least one.
func measureVictim(ctx context.Context, c *cluster.Cluster, a attack, enough int) (r report, err error) {
	first := open(c.Nodes[0])
	defer first.Close()
	if a.prepare != nil {
		err := a.prepare(ctx, first)
		for err != nil && strings.HasPrefix(err.Error(), "UNCERTAIN") { // the disk was slow; it may be repeated
			err = a.prepare(ctx, first)
		}
		if err != nil {
			return r, fmt.Errorf("prepare %s: %w", a.name, err)
		}
	}
	before, err := cluster.TotalCPU(c.Nodes)
	if err != nil {
		return r, err
	}
	attacking, stop := context.WithCancel(ctx)
	defer stop()
	answers := make(chan error, a.clients)
	var running sync.WaitGroup
	for who := range a.clients {
		running.Go(func() {
			conn := open(c.Nodes[who%len(c.Nodes)])
			defer conn.Close()
			for attacking.Err() == nil {
				err := a.send(attacking, conn, who)
				select {
				case answers <- err:
				case <-attacking.Done():
				}
			}
		})
	}
	defer running.Wait()
	defer stop()
	victims := make([]*redis.Client, len(c.Nodes))
	for i, n := range c.Nodes {
		victims[i] = open(n)
		defer victims[i].Close()
	}
	for i := 0; i < enough || r.attacks+r.refused == 0; i++ {
		key, value := fmt.Sprintf("{t}victim%d", i%2), fmt.Sprint(i)
		if i%2 == 1 {
			key = "elsewhere" + value
		}
		begun := time.Now()
		if err := r.until(func() error { return victims[i%len(victims)].Set(ctx, key, value, 0).Err() }); err != nil {
			return r, fmt.Errorf("%s: SET of a victim after %v: %w", a.name, time.Since(begun), err)
		}
		written := time.Now()
		var got string
		err := r.until(func() (err error) { got, err = victims[(i+1)%len(victims)].Get(ctx, key).Result(); return err })
		if err != nil && err != redis.Nil || err == nil && got != value {
			return r, fmt.Errorf("%s: GET of a victim: %q, want %q: %w", a.name, got, value, err)
		}
		r.times = append(r.times, written.Sub(begun), time.Since(written))
		for more := true; more; {
			select {
			case err := <-answers:
				switch {
				case err == nil:
					r.attacks++
				case refused(err):
					r.refused++
				default:
					return r, fmt.Errorf("%s: %w", a.name, err)
				}
			default:
				more = false
			}
		}
	}
	slices.Sort(r.times)
	after, err := cluster.TotalCPU(c.Nodes)
	r.cpu = after - before
	return r, err
}
