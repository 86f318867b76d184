package target

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/client"
)

// replyTimeout is longer than a cut with all its attempts, and than a node waits for a page.
const replyTimeout = time.Minute

// ReportDelay is a little longer than the interval at which nodes report the sizes of their keyspaces.
const ReportDelay = 1500 * time.Millisecond

// Quord is a connection to a cluster. If its node fails, it goes on with another member.
type Quord struct {
	// Patience is how long a command is tried again. Default: a minute.
	Patience time.Duration

	login   client.Login
	id      string
	client  *client.Client // nil until the next command connects
	fence   fence
	check   func(admin.Backups) error // see BeginIf
	refusal error                     // see Blame

	addrs []string // the present node first
	// named is the address that the user gave, and learned the time at which addrs got those of the members.
	named   string
	learned time.Time
}

// Connect connects to the node of a login.
func Connect(ctx context.Context, l client.Login) (*Quord, error) {
	l.Protocol, l.Database = 3, 0
	q := &Quord{Patience: time.Minute, login: l, fence: fence{mark: l.Greetings}, addrs: []string{l.Addr}, named: l.Addr}
	ring, err := q.dial(ctx)
	if err != nil {
		return nil, err
	}
	q.id = ring.Cluster
	return q, nil
}

// dial connects to the first address, and learns those of the members. That of a member may lead to another cluster from here, for
// example through a tunnel.
func (q *Quord) dial(ctx context.Context) (ring admin.Ring, err error) {
	q.login = q.login.At(q.addrs[0])
	q.login.Greetings = q.fence.mark
	q.client = client.New(q.login, replyTimeout)
	err = q.client.Ask(ctx, &ring, "QUORD.RING")
	if err == nil || errors.Is(err, client.ErrCertificate) {
		q.refusal = err
	}
	if err == nil && q.id != "" && ring.Cluster != q.id {
		err = fmt.Errorf("%s belongs to another cluster", q.addrs[0])
	}
	if err == nil && q.fence.job != "" {
		err = q.renew(ctx)
	}
	if err != nil {
		q.Close()
		return ring, err
	}
	q.learn(ring)
	return ring, nil
}

// renew begins an attempt on the present connection.
func (q *Quord) renew(ctx context.Context) error {
	if err := q.fence.renew(ctx, q.client); err != nil {
		return err
	}
	q.fence.exposed, q.client.Greetings = q.fence.attempt == 0, q.fence.greetings()
	if q.check == nil {
		return nil
	}
	var status struct{ Backups admin.Backups }
	if err := q.client.Ask(ctx, &status, "QUORD.STATUS"); err != nil {
		return err
	}
	if err := q.check(status.Backups); err != nil {
		return declined{err}
	}
	return nil
}

// declined is an error of the check of BeginIf.
type declined struct{ error }

func (e declined) Unwrap() error { return e.error }

// Blame returns the cause of a silence of all nodes: the latest refusal of a certificate since the last connection, or else otherwise.
func (q *Quord) Blame(otherwise error) error { return cmp.Or(q.refusal, otherwise) }

// ID returns the id of the cluster.
func (q *Quord) ID() string { return q.id }

// Login returns the login at the present node, without an attempt.
func (q *Quord) Login() client.Login { return q.login }

// Mark gives the following jobs the mark of the cluster's present role, as Marked does.
func (q *Quord) Mark(ctx context.Context) error {
	marked, err := Marked(ctx, q.login)
	q.fence.mark = marked.Greetings
	return err
}

// Begin makes the following commands part of a job, or of none if that is empty. Each connection then begins a new attempt.
func (q *Quord) Begin(job string) { q.BeginIf(job, nil) }

// BeginIf is like Begin. Each new attempt first passes the cluster's records to check, and sends nothing if that returns an error.
func (q *Quord) BeginIf(job string, check func(admin.Backups) error) {
	q.fence, q.check = fence{mark: q.fence.mark, job: job, doubt: q.fence.doubt}, check
	if q.fence.mark == nil && role.IsOfRestore(job) {
		q.fence.mark = markOf(0)
	}
	q.Close()
}

// Another returns a second connection, which has no job.
func (q *Quord) Another() *Quord {
	return &Quord{
		Patience: q.Patience, login: q.login, id: q.id, fence: fence{mark: q.fence.mark},
		addrs: slices.Clone(q.addrs), named: q.named, learned: q.learned,
	}
}

// HasAttempt reports whether the connection is open, and belongs to an attempt.
func (q *Quord) HasAttempt() bool { return q.client != nil && q.fence.attempt != 0 }

// Lane returns a further client of the present attempt, at the address of a member. If one of its commands fails, the caller calls
// Close before it repeats that, so that a new attempt begins.
func (q *Quord) Lane(addr string) *client.Client {
	l := q.login.At(addr)
	l.Greetings = q.fence.greetings()
	return client.New(l, replyTimeout)
}

// Close closes the connection. A further command connects again.
func (q *Quord) Close() {
	if q.client != nil {
		q.client.Close()
		q.client = nil
	}
}

// Try calls fn until the cluster has answered it within one attempt, or the patience ends. After a failure it goes on with the next node.
func (q *Quord) Try(ctx context.Context, fn func(*client.Client) error) error {
	if q.fence.doubt != nil {
		return q.fence.doubt
	}
	failed := false
	err := Retry(ctx, q.Patience, func() (again bool, err error) {
		if failed {
			q.Next()
		}
		failed = true
		if q.client == nil {
			if _, err := q.dial(ctx); err != nil {
				return !IsForbidden(err), err
			}
		}
		err = q.fence.write(func() error { return fn(q.client) })
		again = IsLost(err) || KindOf(err) == Superseded
		if again || ctx.Err() != nil { // an interruption has closed the client, too
			q.Close()
		}
		return again, err
	})
	if q.refusal != nil && IsLost(err) { // the last node that was tried is down, and another one is up
		return fmt.Errorf("%w; before that, %w", err, q.refusal)
	}
	return err
}

// Do executes a command that may be repeated.
func (q *Quord) Do(ctx context.Context, command ...any) (reply any, err error) {
	if err := q.relearn(ctx); err != nil {
		return nil, err
	}
	err = q.Try(ctx, func(node *client.Client) (err error) {
		reply, err = node.Do(ctx, command...)
		return err
	})
	return reply, err
}

// Ask is like Do for a command whose reply is a map.
func (q *Quord) Ask(ctx context.Context, into any, command ...any) error {
	if err := q.relearn(ctx); err != nil {
		return err
	}
	return q.Try(ctx, func(node *client.Client) error { return node.Ask(ctx, into, command...) })
}

// Exchange executes commands that may be repeated, in one pipeline. An error reply is a reply.
func (q *Quord) Exchange(ctx context.Context, commands [][]any) (replies []any, err error) {
	err = q.Try(ctx, func(node *client.Client) (err error) {
		replies, err = node.Exchange(ctx, commands)
		return err
	})
	return replies, err
}

// Record sets a field of the cluster's admin.Backups.
func (q *Quord) Record(ctx context.Context, field string, value any) error {
	b, err := json.Marshal(value)
	if err == nil {
		_, err = q.Do(ctx, "QUORD.BACKUP", "RECORD", field, b)
	}
	return err
}
