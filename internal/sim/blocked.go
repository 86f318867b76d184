package sim

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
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
	return m.call(c, args, func(client *fanout.Client) ([]byte, error) {
		client.Database = Command(args...).Database
		reply, err := new(blocking.Taker).Take(client, plainSession{}, toBytes(args), longestWait)
		if errors.Is(err, blocking.ErrTimeout) {
			return nil, nil
		}
		return reply, err
	})
}

// plainSession is the blocking.Session of a client with all rights and without settings.
type plainSession struct{}

func (plainSession) Allow(request.Command) error    { return nil }
func (plainSession) SetBlocked(bool)                {}
func (plainSession) BeforeAttempt(*request.Request) {}
func (plainSession) AfterAttempt(*request.Request)  {}
func (plainSession) HasHints() bool                 { return false }
