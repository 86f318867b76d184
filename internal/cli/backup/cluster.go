package backup

import (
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

const (
	// replyTimeout is longer than a cut with all its attempts, and than a node waits for a page.
	replyTimeout = time.Minute
	// patience is how long a command is tried again, and retryPause the time between two tries.
	patience   = time.Minute
	retryPause = 200 * time.Millisecond
	// farewell bounds the work after a failure or an interruption.
	farewell = 10 * time.Second
)

var errInterrupted = errors.New("interrupted")

// cluster is a connection to a cluster. If its node fails, it goes on with another member. One goroutine uses it.
type cluster struct {
	login  client.Login
	id     string
	addrs  []string // the present node first
	client *client.Client
	// named is the address that the user gave, and learned the time at which addrs got those of the members.
	named   string
	learned time.Time
	// patience is the constant; tests lower it.
	patience time.Duration
	// job is set if each connection has to supersede the writes of the earlier ones.
	job string
	// doubt is set once a write of the job without an attempt has got no answer. It could undo any later one.
	doubt error
}

// connect connects to the node of a login.
func connect(ctx context.Context, l client.Login) (*cluster, error) {
	l.Protocol, l.Database = 3, 0
	c := &cluster{login: l, addrs: []string{l.Addr}, named: l.Addr, patience: patience}
	ring, err := c.dial(ctx)
	if err != nil {
		return nil, err
	}
	c.id = ring.Cluster
	return c, nil
}

// dial connects to the first address, and learns those of the members. That of a member may lead to another cluster from here, for example through a tunnel.
func (c *cluster) dial(ctx context.Context) (ring admin.Ring, err error) {
	c.login = c.login.At(c.addrs[0])
	c.client = client.New(c.login, replyTimeout)
	err = c.client.Ask(ctx, &ring, "QUORD.RING")
	if err == nil && c.id != "" && ring.Cluster != c.id {
		err = fmt.Errorf("%s belongs to another cluster", c.addrs[0])
	}
	if err == nil && c.job != "" {
		err = c.client.BeginAttempt(ctx, c.job)
	}
	if err != nil {
		c.close()
		return ring, err
	}
	c.learn(ring)
	return ring, nil
}

// begin makes the following commands part of a job.
func (c *cluster) begin(job string) {
	c.job, c.login.Marked = job, c.login.Marked || role.IsOfRestore(job)
	c.close()
}

// another returns a second connection.
func (c *cluster) another() *cluster {
	return &cluster{login: c.login, id: c.id, addrs: slices.Clone(c.addrs), named: c.named, patience: c.patience}
}

func (c *cluster) close() {
	if c.client != nil {
		c.client.Close()
		c.client = nil
	}
}

// try calls fn until it succeeds, the cluster refuses, or patience has passed since the first failure. After a failure it goes on with
// the next node.
func (c *cluster) try(ctx context.Context, fn func(*client.Client) error) error {
	if c.doubt != nil {
		return c.doubt
	}
	var until time.Time
	for {
		var err error
		if c.client == nil {
			_, err = c.dial(ctx)
		}
		if err == nil {
			err = fn(c.client)
			if c.job != "" && c.client.Attempt == 0 && client.MayBeLate(err) && ctx.Err() == nil {
				c.doubt = client.Unfenced(err)
				return c.doubt
			}
			again := errors.Is(err, client.ErrUnreachable) || errors.Is(err, client.ErrClosed) || client.Code(err) == client.Superseded
			if !again && ctx.Err() == nil {
				return err
			}
		}
		c.close() // an interruption has closed the client, too
		if until.IsZero() {
			until = time.Now().Add(c.patience)
		}
		if err == nil || client.Code(err) == client.ReadOnly || errors.Is(err, client.ErrNoAttempt) || time.Now().After(until) {
			return err
		}
		if err := pause(ctx, retryPause); err != nil {
			return err
		}
		c.next()
	}
}

// next makes the following commands go to another node.
func (c *cluster) next() {
	c.close()
	c.addrs = append(c.addrs[1:], c.addrs[0])
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return errInterrupted
	case <-time.After(d):
		return nil
	}
}

// do executes a command that may be repeated.
func (c *cluster) do(ctx context.Context, command ...any) (reply any, err error) {
	err = c.try(ctx, func(node *client.Client) (err error) {
		reply, err = node.Do(ctx, command...)
		return err
	})
	return reply, err
}

// ask is like do for a command whose reply is a map.
func (c *cluster) ask(ctx context.Context, into any, command ...any) error {
	return c.try(ctx, func(node *client.Client) error { return node.Ask(ctx, into, command...) })
}

// exchange executes commands that may be repeated, in one pipeline. An error reply is a reply.
func (c *cluster) exchange(ctx context.Context, commands [][]any) (replies []any, err error) {
	err = c.try(ctx, func(node *client.Client) (err error) {
		replies, err = node.Exchange(ctx, commands)
		return err
	})
	return replies, err
}

// record sets a field of the cluster's admin.Backups.
func (c *cluster) record(ctx context.Context, field string, value any) error {
	b, err := json.Marshal(value)
	if err == nil {
		_, err = c.do(ctx, "QUORD.BACKUP", "RECORD", field, b)
	}
	return err
}

// afterwards returns the context for the work that follows even if ctx has ended.
func afterwards(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), farewell)
}
