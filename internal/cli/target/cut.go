package target

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/parts"
)

const (
	// maxRounds bounds how often each replica is asked for one page.
	maxRounds = 5
	// queuePause is the interval at which a caller asks whether another cut has ended.
	queuePause = time.Second
	// keepEvery is the interval of the signs of life. The nodes close their snapshots after a minute without one.
	keepEvery = 10 * time.Second
	// endWithin bounds the wait for the end of a cut.
	endWithin = 10 * time.Second
)

// ErrCutLost is wrapped by the error if no replica of a tablet can give a page of its snapshot.
var ErrCutLost = errors.New("no replica can give its content at the cut")

// Cut is one moment of all tablets, whose snapshots the nodes keep until End.
type Cut struct {
	admin.Cut
	ID uint64

	cluster *Quord
	stop    func() // ends the signs of life
}

// Cut makes a cut. The caller must end it.
func (q *Quord) Cut(ctx context.Context) (*Cut, error) {
	c := &Cut{ID: rand.Uint64() | 1, cluster: q, stop: func() {}}
	if err := q.Ask(ctx, &c.Cut, "QUORD.BACKUP", "CUT", c.ID); err != nil {
		c.End(ctx)
		return nil, err
	}
	c.stop = c.keepAlive(ctx)
	return c, nil
}

// Waiting tells the user of a wait in WaitBehind.
const Waiting = "waiting for a running backup or export"

// WaitBehind pauses if an error of Cut says that another cut is in use. It reports whether the caller should try again.
func WaitBehind(ctx context.Context, err error) bool {
	var refusal client.ReplyError
	return errors.As(err, &refusal) && strings.HasPrefix(string(refusal), "ERR another backup is running") && client.Pause(ctx, queuePause) == nil
}

// End lets the nodes close their snapshots, even if ctx has ended.
func (c *Cut) End(ctx context.Context) {
	c.stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endWithin)
	defer cancel()
	_, _ = c.cluster.Do(ctx, "QUORD.BACKUP", "END", c.ID) // otherwise it ends by its silence
}

// keepAlive tells the nodes again and again that the cut is in use, until stop is called.
func (c *Cut) keepAlive(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	q, ended := c.cluster.Another(), make(chan struct{})
	go func() {
		defer close(ended)
		defer q.Close()
		for client.Pause(ctx, keepEvery) == nil {
			limited, cancel := context.WithTimeout(ctx, keepEvery)
			if _, err := q.Do(limited, "QUORD.BACKUP", "KEEP", c.ID); err != nil {
				q.Next() // the node may hang
			}
			cancel()
		}
	}()
	return func() {
		cancel()
		<-ended
	}
}

// ReadPage reads a page at the first of the tablet's nodes. If that fails, the node becomes the last one. An empty pattern
// means all keys.
func (c *Cut) ReadPage(ctx context.Context, q *Quord, tablet *admin.CutTablet, at parts.Cursor, pattern string) (items []byte, next parts.Cursor, err error) {
	var problems string
	for range maxRounds {
		problems = ""
		for range tablet.Nodes {
			node := tablet.Nodes[0]
			reply, err := q.Do(ctx, "QUORD.BACKUP", "READ", c.ID, tablet.Slots[0], tablet.Index, node, at.Append(nil), pattern)
			var refusal client.ReplyError
			switch {
			case err == nil:
				return decodePage(reply)
			case !errors.As(err, &refusal):
				return nil, at, err
			}
			problems += fmt.Sprintf("\n  node %.8s: %s", node, refusal)
			tablet.Nodes = append(tablet.Nodes[1:], node)
		}
		if err := client.Pause(ctx, RetryPause); err != nil {
			return nil, at, err
		}
	}
	return nil, at, fmt.Errorf("%w:%s", ErrCutLost, problems)
}

func decodePage(reply any) (items []byte, next parts.Cursor, err error) {
	pair, _ := reply.([]any)
	if len(pair) != 2 {
		return nil, next, errors.New("the node has answered with something else than a page")
	}
	cursor, _ := pair[0].(string)
	text, _ := pair[1].(string)
	next, err = parts.DecodeCursor([]byte(cursor))
	return []byte(text), next, err
}
