package rdbsave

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
	// keepEvery is the interval of the signs of life. The node closes its snapshots after a minute without one.
	keepEvery = 10 * time.Second
	// queuePause is the interval at which a save asks whether a backup has ended.
	queuePause = time.Second
	// endWithin bounds the wait for the node to close its snapshots.
	endWithin = 5 * time.Second
)

// Cut is one moment of a node's data.
type Cut struct {
	// At is the time of the moment.
	At time.Time

	node    *client.Client
	id      uint64
	tablets []admin.CutTablet
	keptAt  time.Time
}

// Open makes a cut. The node has one at a time, so Open waits for a backup that is running. The caller must close the result.
func Open(ctx context.Context, node client.Login) (*Cut, error) {
	node.Protocol = 3 // the reply is a map
	for {
		c := &Cut{node: client.New(node, 0), id: rand.Uint64() | 1}
		var made admin.Cut
		err := c.node.Ask(ctx, &made, "QUORD.BACKUP", "CUT", c.id)
		if err == nil {
			c.At, c.keptAt, c.tablets = time.Now(), time.Now(), made.Tablets
			return c, nil
		}
		c.Close()
		if refusal, _ := errors.AsType[client.ReplyError](err); !strings.HasPrefix(string(refusal), "ERR another backup is running") {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(queuePause):
		}
	}
}

// Close lets the node close its snapshots. It connects again, because an interruption has closed the client.
func (c *Cut) Close() {
	c.node.Close()
	node := client.New(c.node.Login, endWithin)
	defer node.Close()
	_, _ = node.Do(context.Background(), "QUORD.BACKUP", "END", c.id) // otherwise the cut ends by its silence
}

// readPage returns the items of a tablet at a cursor, and the cursor after them.
func (c *Cut) readPage(ctx context.Context, t admin.CutTablet, at parts.Cursor) (items []byte, next parts.Cursor, err error) {
	if time.Since(c.keptAt) >= keepEvery {
		c.keptAt = time.Now()
		_, _ = c.node.Do(ctx, "QUORD.BACKUP", "KEEP", c.id) // the read fails if the snapshot is gone
	}
	if len(t.Nodes) == 0 {
		return nil, next, fmt.Errorf("no node has a snapshot of tablet %d", t.Slots[0])
	}
	reply, err := c.node.Do(ctx, "QUORD.BACKUP", "READ", c.id, t.Slots[0], t.Index, t.Nodes[0], at.Append(nil), "")
	if err != nil {
		return nil, next, err
	}
	pair, _ := reply.([]any)
	if len(pair) != 2 {
		return nil, next, errors.New("the node has answered with something else than a page")
	}
	cursor, _ := pair[0].(string)
	text, _ := pair[1].(string)
	next, err = parts.DecodeCursor([]byte(cursor))
	return []byte(text), next, err
}

// position is a place among the items of a tablet. A copy of it returns the same items again.
type position struct {
	read  func(parts.Cursor) ([]byte, parts.Cursor, error)
	items []byte       // the rest of the present page
	page  parts.Cursor // of the next page
}

// next returns the next item. At the end of the tablet, its kind is 0.
func (p *position) next() (item parts.Item, err error) {
	for len(p.items) == 0 {
		if p.page.Section == parts.End {
			return item, nil
		}
		p.items, p.page, err = p.read(p.page)
		if err != nil {
			return item, err
		}
	}
	item, p.items, err = parts.Cut(p.items)
	return item, err
}
