package aging

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// backlog is the number of jobs in each queue, and window that of the members of the sliding window.
	backlog, window = 1000, 200
	// Each tick sends one pipeline of jobs. If the node is slower, ticks are left out.
	tick        = 20 * time.Millisecond
	jobsPerTick = 8
	// sessionTime is the time after which a session expires.
	sessionTime = 2 * time.Second
)

var payload = strings.Repeat("x", 100)

// load puts numbered jobs into a list, a sorted set, a set, a hash and a stream, and takes them out again. It checks the replies.
type load struct {
	client *redis.Client
	job    int // number of the next one
}

func newLoad(addr string) *load {
	return &load{client: redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Minute, MaxRetries: -1})}
}

// prepare fills the queues.
func (l *load) prepare(ctx context.Context) error {
	p := l.client.Pipeline()
	p.XGroupCreateMkStream(ctx, "stream", "workers", "0")
	for ; l.job < backlog; l.job++ {
		l.add(ctx, p)
	}
	_, err := p.Exec(ctx)
	return err
}

func entryID(job int) string { return fmt.Sprint("1-", job) }

// add adds the commands that create the next job.
func (l *load) add(ctx context.Context, p redis.Pipeliner) {
	job := redis.Z{Score: float64(l.job), Member: l.job}
	p.LPush(ctx, "list", fmt.Sprint(l.job, payload))
	p.ZAdd(ctx, "delayed", job)
	p.SAdd(ctx, "set", l.job)
	p.HSet(ctx, "hash", l.job, payload)
	p.XAdd(ctx, &redis.XAddArgs{Stream: "stream", MaxLen: 2 * backlog, ID: entryID(l.job), Values: []any{"job", payload}})
	p.ZAdd(ctx, "window", job)
	p.ZRemRangeByScore(ctx, "window", "-inf", fmt.Sprint(l.job-window))
	p.Set(ctx, fmt.Sprint("session:", l.job), payload, sessionTime)
	p.PExpire(ctx, fmt.Sprint("session:", l.job-50), sessionTime)
}

// take adds the commands that finish the oldest job, and returns the check of their replies.
func (l *load) take(ctx context.Context, p redis.Pipeliner) (check func() error) {
	oldest := l.job - backlog
	listed, delayed := p.RPop(ctx, "list"), p.ZPopMin(ctx, "delayed")
	p.SPop(ctx, "set")
	deleted := p.HDel(ctx, "hash", fmt.Sprint(oldest))
	p.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "workers", Consumer: "worker", Streams: []string{"stream", ">"}, Count: 1, Block: -1})
	acknowledged := p.XAck(ctx, "stream", "workers", entryID(oldest))
	return func() error {
		if listed.Val() != fmt.Sprint(oldest, payload) || len(delayed.Val()) != 1 || delayed.Val()[0].Score != float64(oldest) ||
			deleted.Val() != 1 || acknowledged.Val() != 1 {
			return fmt.Errorf("job %d: %.40v; %v; %v; %v", oldest, listed, delayed, deleted, acknowledged)
		}
		return nil
	}
}

// look adds the reads that would step over deleted records, and returns the check of their replies.
func (l *load) look(ctx context.Context, p redis.Pipeliner) (check func() error) {
	members := p.ZRange(ctx, "window", 0, -1)
	pending := p.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: "stream", Group: "workers", Start: "-", End: "+", Count: 10})
	p.SRandMember(ctx, "set")
	p.HScan(ctx, "hash", 0, "", 10)
	p.Scan(ctx, 0, "", 10)
	p.RandomKey(ctx)
	return func() error {
		if len(members.Val()) != window || len(pending.Val()) != 0 {
			return fmt.Errorf("the window has %d members, and %d entries are pending", len(members.Val()), len(pending.Val()))
		}
		return nil
	}
}

// run sends jobs for some time, and returns the number of commands.
func (l *load) run(ctx context.Context, duration time.Duration) (commands int, err error) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for end := time.Now().Add(duration); err == nil && (commands == 0 || time.Now().Before(end)); <-ticker.C {
		p := l.client.Pipeline()
		var checks []func() error
		for range jobsPerTick {
			l.add(ctx, p)
			checks = append(checks, l.take(ctx, p))
			l.job++
		}
		checks = append(checks, l.look(ctx, p))
		commands += p.Len()
		if _, err = p.Exec(ctx); err != nil {
			break
		}
		for _, check := range checks {
			err = errors.Join(err, check())
		}
	}
	return commands, err
}
