package standby

import (
	"context"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/backup"
)

const (
	// beatEvery is the interval at which Promote repeats its request. The follower looks for it half as often.
	beatEvery = 500 * time.Millisecond
	// silence is the time without a beat after which each side takes the other for dead.
	silence = 6 * time.Second
)

// listener ends a follower when Promote asks for that, or when the cluster has got another role.
type listener struct {
	cluster *backup.Cluster
	role    role.Role
	end     func() // makes the follower copy the rest, and finish

	cancel   func()
	running  sync.WaitGroup
	replaced bool            // the cluster has another role
	answered admin.Promotion // the latest answer

	mu      sync.Mutex
	ready   bool             // the first copy has ended
	request *admin.Promotion // the accepted one
}

// start begins to listen. The end of ctx does not end that, because the follower's last copy may take long.
func (l *listener) start(ctx context.Context) {
	ctx, l.cancel = context.WithCancel(context.WithoutCancel(ctx))
	l.running.Go(func() { l.listen(ctx) })
}

func (l *listener) listen(ctx context.Context) {
	var last admin.Promotion
	var heard time.Time // when the request last changed
	for pause(ctx, 2*beatEvery) {
		records, err := askRecords(ctx, l.cluster)
		if err != nil { // the follower reports the trouble of the cluster
			continue
		}
		if s := records.Standby; s == nil || s.Period != l.role.Period() {
			if _, now, err := askRoles(ctx, l.cluster); err == nil && now != l.role {
				l.replaced = true
				l.end()
				return
			}
		}
		if p := records.Promotion; p != nil && *p != last && !isTakeover(p) {
			if p.Request == last.Request && time.Since(heard) < silence { // one that a crash has left does not change
				l.answered.Request = p.Request
				l.accept(p)
			}
			last, heard = *p, time.Now()
		}
		if l.answered.Request != 0 && time.Since(heard) < silence {
			l.answered.Beat++
			_ = tell(ctx, l.cluster, answering, &l.answered) // Promote notices the silence
		}
	}
}

// accept ends the follower for a request, unless it is still making its first copy.
func (l *listener) accept(request *admin.Promotion) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ready {
		l.request = request
		l.end()
	}
}

// noteReady notes the end of a copy.
func (l *listener) noteReady() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ready = true; l.request != nil {
		l.end()
	}
}

// accepted returns the request for which the follower has ended, or nil.
func (l *listener) accepted() *admin.Promotion {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.request
}

// stop stops listening, and reports whether the cluster has got another role.
func (l *listener) stop() (replaced bool) {
	if l.cancel != nil {
		l.cancel()
	}
	l.running.Wait()
	return l.replaced
}

// answer tells a waiting Promote of the follower's end, and closes the connection. It follows stop.
func (l *listener) answer(ctx context.Context, r Result, warning string) {
	defer l.cluster.Close()
	if l.answered.Request == 0 || l.accepted() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, silence)
	defer cancel()
	l.answered.Ended, l.answered.Whole, l.answered.Warning = true, r.Whole, warning
	if !r.At.IsZero() {
		l.answered.TimeMillis = r.At.UnixMilli()
	}
	_ = tell(ctx, l.cluster, answering, &l.answered) // Promote notices the silence
}

// pause waits, and reports whether ctx goes on.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
