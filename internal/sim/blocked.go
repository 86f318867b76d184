package sim

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// A client of the Load sends BLPOP and BZPOPMIN as plain requests at first. If one finds nothing, the client sends it again as a command that
// waits (package blocking).

// noData is the reply to a command that has to wait for data.
const noData = "*-1\r\n"

// longestWait is the timeout of a command that waits.
const longestWait = 2 * time.Second

// unserved reports whether the command has to wait for data.
func (o *op) unserved() bool {
	return (o.verb == blpop || o.verb == bzpopmin) && o.known && o.reply == noData
}

// await sends a command that waits for data. After its timeout the call has no reply, like a command that was not executed: the data may have
// been promised to another client.
func (m *Machine) await(c *Call, args []string) *Call {
	c.p, c.name, c.Begun, c.req = m.proc, [][]string{args}, m.w.now, &request.Request{}
	m.execute(func(client *fanout.Client) {
		client.Database = Command(args...).Database
		reply, err := new(blocking.Taker).Take(client, plainSession{}, toBytes(args), longestWait)
		switch {
		case err == nil:
			c.req.Replies = [][]byte{reply}
		case errors.Is(err, blocking.ErrTimeout), errors.As(err, &c.req.Failure):
		default:
			c.req.Replies = [][]byte{resp.AppendError(nil, err.Error())}
		}
		c.ends++
	}, func(ended bool) {
		c.gone, c.Took = !ended, m.w.now-c.Begun
		c.then(c)
	})
	return c
}

// plainSession is the blocking.Session of a client with all rights and without settings.
type plainSession struct{}

func (plainSession) Allow(request.Command) error    { return nil }
func (plainSession) SetBlocked(bool)                {}
func (plainSession) BeforeAttempt(*request.Request) {}
func (plainSession) AfterAttempt(*request.Request)  {}
func (plainSession) HasHints() bool                 { return false }
