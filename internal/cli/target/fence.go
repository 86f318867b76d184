package target

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/client"
)

// ErrNoAttempt is returned when a job of a standby gets no attempt. Its writes could then undo those of programs after the promotion.
var ErrNoAttempt = errors.New("`quord standby` needs the right to QUORD.ATTEMPT")

// fence makes a cluster refuse the late writes of a copy.
type fence struct {
	mark    []client.Greeting // nil without one
	job     string
	attempt uint32 // 0 if the server has no attempts, or the user lacks the right
	// exposed tells that the server is Quord, and has given no attempt. doubt is set once a write has got no answer then.
	exposed bool
	doubt   error
}

// markOf returns the mark of a role. Redis does not know the command.
func markOf(r role.Role) []client.Greeting {
	return []client.Greeting{{Command: fmt.Sprint("QUORD.FOLLOW ", int64(r)), FailsBy: client.ReadOnly}}
}

// Following returns the login for `restore --follow` and `import --follow`. A cluster that is or was a standby refuses it.
func Following(l client.Login) client.Login {
	l.Greetings = markOf(0)
	return l
}

// Looking returns the login of a copy that only reads. It has a mark, so it gets no LOADING during a restore. No role refuses it.
func Looking(l client.Login) client.Login {
	l.Greetings = []client.Greeting{{Command: "QUORD.FOLLOW", FailsBy: "NOAUTH"}}
	return l
}

// Marked returns a login with the mark of the role that its server has now. So a copy that stalls cannot go on after a later promotion.
// A server that does not know the command gets the role 0, because it may be upgraded meanwhile. A standby returns its refusal.
//
// The address must be that of a server which takes the writes, not that of a Sentinel. After an error the caller must not write.
func Marked(ctx context.Context, l client.Login) (client.Login, error) {
	c := client.New(l, client.ReplyTimeout)
	defer c.Close()
	present, _, err := askNumber(ctx, c, "QUORD.FOLLOW")
	if err == nil {
		l.Greetings = markOf(role.Role(present))
	}
	return l, err
}

// askNumber returns the reply to a command. If the server lacks the command or the user the right, it returns 0 and the refusal.
func askNumber(ctx context.Context, c *client.Client, command ...any) (n int64, refusal string, err error) {
	replies, err := c.Exchange(ctx, [][]any{command})
	if err != nil {
		return 0, "", err
	}
	answer, refused := replies[0].(client.ReplyError)
	if code := answer.Code(); refused && code != "ERR" && code != "NOPERM" {
		return 0, "", c.Explain(ctx, answer)
	}
	n, _ = replies[0].(int64)
	return n, string(answer), nil
}

// renew begins an attempt of the job. The further writes of the client's connection belong to it.
func (f *fence) renew(ctx context.Context, c *client.Client) error {
	attempt, refusal, err := askNumber(ctx, c, "QUORD.ATTEMPT", "BEGIN", f.job)
	f.attempt = uint32(attempt)
	if err == nil && attempt == 0 && role.IsOfFollower(f.job) {
		return fmt.Errorf("%w: the answer is %.200q", ErrNoAttempt, refusal)
	}
	return err
}

// greetings returns the commands that put a new connection behind the fence.
func (f *fence) greetings() []client.Greeting {
	if f.attempt == 0 {
		return f.mark
	}
	return append(slices.Clone(f.mark), client.Greeting{Command: fmt.Sprint("QUORD.ATTEMPT JOIN ", f.attempt)})
}

// write calls send, unless an earlier write is in doubt. A write that may be late and has no attempt could undo any later one, so its
// error becomes Final.
func (f *fence) write(send func() error) error {
	if f.doubt != nil {
		return f.doubt
	}
	err := send()
	if !f.exposed || KindOf(err) != MayBeLate {
		return err
	}
	f.doubt = fmt.Errorf("%v; the node may still apply these writes: restart it, if it runs, before you repeat the command. "+
		"With format 3 and the right to QUORD.ATTEMPT, that is needed only for an import from a pipe", err)
	return f.doubt
}
