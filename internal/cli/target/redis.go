package target

import (
	"context"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
)

// Redis is any deployment that gets keys by the commands of Redis. The caller reads through the Deployment, and writes through Write and
// WriteTo.
type Redis struct {
	*deployment.Deployment
	// Cluster, if not nil, is a connection to the same cluster of Quord. The copy then goes on at another member when its node fails.
	Cluster *Quord

	fence fence
}

// NewRedis returns the deployment behind the address of a login. It does not connect yet.
func NewRedis(l client.Login) *Redis {
	return &Redis{Deployment: deployment.New(l), fence: fence{mark: l.Greetings}}
}

// Refresh is like that of the Deployment, but leaves a node that is out of reach.
func (r *Redis) Refresh(ctx context.Context) ([]deployment.Master, error) {
	masters, err := r.Deployment.Refresh(ctx)
	if IsLost(err) && r.Leave(ctx) {
		return r.Deployment.Refresh(ctx)
	}
	return masters, err
}

// Leave makes the following commands go to another member of the Cluster, within the same attempt. It reports whether one has answered.
func (r *Redis) Leave(ctx context.Context) bool {
	if r.Cluster == nil {
		return false
	}
	addr, found := r.Cluster.memberAfter(ctx, r.Name())
	if found {
		r.MoveTo(addr)
	}
	return found
}

// Mark gives all further connections the mark of the master's present role, as Marked does. An earlier mark stays.
func (r *Redis) Mark(ctx context.Context) error {
	if r.fence.mark != nil {
		return nil
	}
	masters, err := r.Refresh(ctx)
	if err != nil {
		return err
	}
	marked, err := Marked(ctx, masters[0].Login)
	if err != nil {
		return err
	}
	r.fence.mark = marked.Greetings
	r.GreetMasters(r.fence.greetings())
	return nil
}

// Begin supersedes the earlier writes of a job, if the server is Quord. Work without the name of a job gets no attempt.
// After an error, the writes still belong to the earlier attempt.
func (r *Redis) Begin(ctx context.Context, job string) error {
	masters, err := r.Refresh(ctx)
	if err != nil {
		return err
	}
	next := fence{mark: r.fence.mark, job: job, doubt: r.fence.doubt}
	if !r.Sharded() && job != "" {
		c := client.New(masters[0].Login, client.ReplyTimeout)
		defer c.Close()
		c.Greetings = next.mark
		err = next.renew(ctx, c)
	}
	switch {
	case err != nil || next.attempt != 0:
	case role.IsOfFollower(job):
		err = ErrNoAttempt
	default:
		next.exposed, err = masters[0].IsQuord(ctx)
	}
	if err != nil {
		return err
	}
	r.fence = next
	r.GreetMasters(next.greetings())
	return nil
}

// Write sends a pipeline to a database. An error reply is a reply.
func (r *Redis) Write(ctx context.Context, database int, commands [][]any) (replies []any, err error) {
	err = r.fence.write(func() (err error) {
		replies, err = r.Ask(ctx, database, commands)
		return err
	})
	return replies, err
}

// WriteTo sends a command without a key to one master. An error reply becomes the error.
func (r *Redis) WriteTo(ctx context.Context, m deployment.Master, command ...any) error {
	return r.fence.write(func() error {
		_, err := m.Do(ctx, command...)
		return err
	})
}
