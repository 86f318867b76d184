package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/sim/serial"
	"github.com/redis/go-redis/v9"
)

// Transactions uses keys of several tablets in commands, transactions and scripts, through random nodes. Package serial draws the
// operations and checks that they are strictly serializable.
type Transactions struct {
	// Pause is the time between two operations of a client.
	Pause time.Duration

	nodes *Nodes
	start time.Time

	mu      sync.Mutex
	history *serial.History // guarded by mu
	wrong   error           // guarded by mu: the first unexpected reply
}

// NewTransactions returns a workload whose keys begin with prefix.
func NewTransactions(nodes *Nodes, prefix string) *Transactions {
	return &Transactions{nodes: nodes, start: time.Now(), history: serial.New(prefix)}
}

// Run runs clients until ctx ends. Their last operations still get their replies.
func (t *Transactions) Run(ctx context.Context, clients int) {
	var wg sync.WaitGroup
	for range clients {
		chance := rand.New(rand.NewPCG(seed.Rand.Uint64(), 0))
		wg.Go(func() {
			for Sleep(ctx, t.Pause) == nil {
				t.mu.Lock()
				o := t.history.Begin(chance, true, time.Since(t.start))
				t.mu.Unlock()
				t.execute(context.WithoutCancel(ctx), o)
			}
		})
	}
	wg.Wait()
}

// execute sends an operation and records its outcome. It reports whether there was a reply.
func (t *Transactions) execute(ctx context.Context, o *serial.Op) bool {
	reply, err := send(ctx, t.nodes.Random(), o)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch OutcomeOf(err) {
	case Done:
		t.history.Answered(o, textOf(reply), time.Since(t.start))
		return true
	case NotApplied:
		t.history.Refused(o)
	case Unexpected:
		if t.wrong == nil {
			t.wrong = fmt.Errorf("%v: %w", o, err)
		}
		fallthrough
	case Unknown:
		t.history.Lost(o)
	}
	return false
}

// send sends the commands of an operation on one connection, and returns the last reply.
func send(ctx context.Context, client *redis.Client, o *serial.Op) (reply any, err error) {
	if o.Watch == nil {
		return sendTogether(ctx, client.Pipeline(), o.Commands)
	}
	err = client.Watch(ctx, func(tx *redis.Tx) error {
		var values []string
		for _, key := range o.Watch {
			value, err := tx.Get(ctx, key).Result()
			if OutcomeOf(err) != Done {
				return err
			}
			values = append(values, value)
		}
		o.Watched(values)
		reply, err = sendTogether(ctx, tx.Pipeline(), o.Commands)
		return err
	}, o.Watch...)
	return reply, err
}

func sendTogether(ctx context.Context, pipe redis.Pipeliner, commands [][]string) (any, error) {
	var last *redis.Cmd
	for _, words := range commands {
		args := make([]any, len(words))
		for i, word := range words {
			args[i] = word
		}
		last = pipe.Do(ctx, args...)
	}
	if _, err := pipe.Exec(ctx); OutcomeOf(err) != Done { // the first error, such as that of a command which was not queued
		return nil, err
	}
	return last.Result()
}

func textOf(reply any) string {
	switch reply := reply.(type) {
	case nil:
		return serial.Nil
	case []any:
		elements := make([]string, len(reply))
		for i, e := range reply {
			elements[i] = textOf(e)
		}
		return serial.Array(elements...)
	}
	return fmt.Sprint(reply)
}

// Check reads all keys once more and checks the history. Run must have returned.
func (t *Transactions) Check(ctx context.Context) error {
	for group := range t.history.Groups() {
		for !t.execute(ctx, t.history.Audit(group, time.Since(t.start))) {
			if err := Sleep(ctx, 100*time.Millisecond); err != nil || t.wrong != nil {
				return errors.Join(t.wrong, err)
			}
		}
	}
	if t.history.Done == t.history.Groups() {
		return errors.Join(t.wrong, errors.New("no operation over several tablets had a reply"))
	}
	return errors.Join(t.wrong, t.history.Check())
}

// Done returns the number of operations with a reply so far.
func (t *Transactions) Done() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.history.Done
}

// String sums the operations up. Run must have returned.
func (t *Transactions) String() string {
	return fmt.Sprintf("%d operations over several tablets, and %d with an unknown outcome", t.history.Done, t.history.Unknown)
}
