package web

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

// feed is one kind of server-sent event. All streams share its latest value.
type feed struct {
	name string
	// right is the command that a visitor must be allowed to run.
	right string
	// read asks the node. It also returns how long the value is kept, which grows with its cost.
	read func(context.Context) (value any, keep time.Duration, err error)

	mu     sync.Mutex
	latest []byte    // guarded by mu: JSON; nil before the first answer
	until  time.Time // guarded by mu
	asking bool      // guarded by mu
}

// current returns the latest value as JSON, or nil. If that is too old, one caller asks the node. After an error the old value stays.
func (f *feed) current(ctx context.Context) []byte {
	f.mu.Lock()
	latest, due := f.latest, !f.asking && time.Now().After(f.until)
	f.asking = f.asking || due
	f.mu.Unlock()
	if !due {
		return latest
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var text []byte
	value, keep, err := f.read(ctx)
	if err == nil {
		text, err = json.Marshal(value)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asking = false
	if err == nil {
		f.latest, f.until = text, time.Now().Add(keep)
	}
	return f.latest
}

// keepFor returns how long a value with n items is kept: nearly a beat, and one more for each full portion.
func keepFor(n, portion int) time.Duration { return time.Duration(1+n/portion)*beat - beat/4 }

// health is the value of the feed "health".
type health struct {
	Status admin.Status `json:"status"`
	Events []event      `json:"events"`
	Repair *repair      `json:"repair"`
}

// newFeeds returns the feeds in the order in which a stream sends them. The first is the one that Watch keeps up to date.
func (c *Console) newFeeds() []*feed {
	node := c.cfg.Node
	return []*feed{
		{name: "health", right: "QUORD.STATUS", read: func(ctx context.Context) (any, time.Duration, error) {
			status, err := node.Status(ctx)
			if err != nil {
				return nil, 0, err
			}
			members, err := node.Members(ctx)
			if err != nil {
				return nil, 0, err
			}
			c.members.Store(int64(len(members.Nodes)))
			c.proposed.Store(&cmp.Or(status.Families, &admin.FamilyStatus{}).Proposed)
			return c.journal.observe(time.Now(), withoutKeys(status), members), keepFor(len(members.Nodes), 100), nil
		}},
		{name: "members", right: "QUORD.RING", read: func(ctx context.Context) (any, time.Duration, error) {
			members, err := node.Members(ctx)
			return members, keepFor(len(members.Nodes), 100), err
		}},
		{name: "positions", right: "QUORD.RING", read: func(ctx context.Context) (any, time.Duration, error) {
			positions, err := node.Positions(ctx)
			tokens := 0
			for _, of := range positions {
				tokens += len(of)
			}
			return positions, keepFor(tokens, 500), err
		}},
		{name: "tablets", right: "QUORD.RING", read: func(ctx context.Context) (any, time.Duration, error) {
			tablets, err := node.Tablets(ctx)
			return inRingOrder(tablets), keepFor(len(tablets), 512), err
		}},
		// These warnings are not part of "health", because they cost a question to all nodes, which only an open page is worth.
		{name: "warnings", right: "QUORD.STATUS", read: func(context.Context) (any, time.Duration, error) {
			return c.cfg.Server().Warnings(), 5 * keepFor(int(c.members.Load()), 100), nil
		}},
	}
}
