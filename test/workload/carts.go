package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/sim/carts"
	"github.com/redis/go-redis/v9"
)

// cartTolerance is the precision of the times of writes. A tablet's time may run a tenth too fast or too slowly during a partition.
const cartTolerance = 3 * time.Second

// Carts writes keys that begin with carts.Prefix, through random nodes. Their keyspace has to be always writable. Package carts draws the
// operations, and checks the keys at the end.
type Carts struct {
	// Pause is the time between two operations of a client.
	Pause time.Duration

	nodes *Nodes
	start time.Time

	mu      sync.Mutex
	history *carts.History // guarded by mu
	refused int            // guarded by mu
	wrong   error          // guarded by mu: the first unexpected reply
}

// NewCarts returns a workload without operations.
func NewCarts(nodes *Nodes) *Carts {
	return &Carts{nodes: nodes, start: time.Now(), history: carts.New(cartTolerance)}
}

// Run runs clients until ctx ends. Their last operations still get their replies.
func (c *Carts) Run(ctx context.Context, clients int) {
	var wg sync.WaitGroup
	for range clients {
		chance := rand.New(rand.NewPCG(seed.Rand.Uint64(), 0))
		wg.Go(func() {
			for Sleep(ctx, c.Pause) == nil {
				c.mu.Lock()
				o := c.history.Begin(chance, time.Since(c.start))
				c.mu.Unlock()
				c.execute(context.WithoutCancel(ctx), o)
			}
		})
	}
	wg.Wait()
}

func (c *Carts) execute(ctx context.Context, o *carts.Op) {
	reply, err := c.send(ctx, o.Args)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch OutcomeOf(err) {
	case Done:
		c.history.Answered(o, append(reply, "")[0], time.Since(c.start))
	case NotApplied:
		c.refused++
		c.history.Refused(o)
	case Unexpected:
		if c.wrong == nil {
			c.wrong = fmt.Errorf("%q: %w", o.Args, err)
		}
		fallthrough
	case Unknown:
		c.history.Lost(o)
	}
}

// send returns the elements of the reply, or the reply itself, or nothing for nil.
func (c *Carts) send(ctx context.Context, words []string) (texts []string, _ error) {
	reply, err := sendTogether(ctx, c.nodes.Random().Pipeline(), [][]string{words})
	if errors.Is(err, redis.Nil) {
		return nil, nil
	}
	elements, ok := reply.([]any)
	if !ok {
		elements = []any{reply}
	}
	for _, e := range elements {
		texts = append(texts, fmt.Sprint(e))
	}
	return texts, err
}

// Check reads all keys and checks them. Run must have returned, and all hints must be merged.
func (c *Carts) Check(ctx context.Context) error {
	for _, audit := range c.history.Audits() {
		reply, err := c.send(ctx, audit)
		for ; err != nil; reply, err = c.send(ctx, audit) {
			if Sleep(ctx, 100*time.Millisecond) != nil {
				return errors.Join(c.wrong, fmt.Errorf("%q: %w", audit, err))
			}
		}
		if err := c.history.Check(audit, reply); err != nil {
			return errors.Join(c.wrong, err)
		}
	}
	if c.history.Done == 0 {
		return errors.Join(c.wrong, errors.New("no write to a cart had a reply"))
	}
	return c.wrong
}

// String sums the operations up. Run must have returned.
func (c *Carts) String() string {
	return fmt.Sprintf("%d writes to carts, %d operations with an unknown outcome and %d refused ones", c.history.Done, c.history.Unknown, c.refused)
}
