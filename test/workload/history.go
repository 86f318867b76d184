package workload

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/quorddb/quord/internal/base/seed"
	"github.com/redis/go-redis/v9"
)

// A key is replaced by a new one after this many operations, or writes with an unknown outcome. Each unknown write may
// double the work of the checker.
const (
	maxOpsPerKey     = 80
	maxUnknownPerKey = 4
)

// History records the operations of several clients on registers, counters and pairs of keys, through all nodes, and
// checks that they are linearizable.
type History struct {
	// Pause is the pause of a client after each operation. It must be set before Run.
	Pause time.Duration
	// Start is the origin of the recorded times. NewHistory sets it; it may be changed before Run.
	Start time.Time

	nodes  *Nodes
	prefix string
	unique atomic.Int64 // makes each written value unique, so that a read identifies its write

	mu    sync.Mutex
	keys  []keyInUse                       // guarded by mu; the kinds alternate
	made  int                              // guarded by mu; the number of keys created so far
	ops   map[string][]porcupine.Operation // guarded by mu; by key
	wrong []error                          // guarded by mu
}

type keyInUse struct {
	name         string
	kind         kind
	ops, unknown int
}

// kind is the use of a key.
type kind uint8

const (
	aRegister kind = iota
	aCounter
	aPair // two keys of one slot
	kinds
)

// verbs lists the operations for each kind of key. An operation that is listed twice is chosen twice as often.
var verbs = [kinds][]verb{
	aRegister: {get, get, get, set, set, swap, swapNew, take, del},
	aCounter:  {get, incr},
	aPair:     {getBoth, getBoth, getBoth, setBoth, newBoth, delBoth, set, take, tradeBoth, watchBoth, watchBoth},
}

// partner returns the second key of a pair.
func partner(key string) string { return strings.TrimSuffix(key, "a") + "b" }

// NewHistory returns a history that uses the given number of keys at a time. Their names begin with prefix.
func NewHistory(nodes *Nodes, prefix string, keys int) *History {
	h := &History{
		nodes: nodes, prefix: prefix, Start: time.Now(), keys: make([]keyInUse, keys),
		ops: map[string][]porcupine.Operation{},
	}
	for i := range h.keys {
		h.keys[i] = h.newKey(kind(i) % kinds)
	}
	return h
}

// newKey returns a key that was never used before. The caller holds mu or has exclusive access.
func (h *History) newKey(k kind) keyInUse {
	h.made++
	name := h.prefix + strconv.Itoa(h.made)
	if k == aPair {
		name = "{" + name + "}a"
	}
	return keyInUse{name: name, kind: k}
}

// Run runs the given number of clients until ctx ends. A client uses one node as long as it serves, and then the next
// one, so that an unresponsive node does not block all clients.
func (h *History) Run(ctx context.Context, clients int) error {
	var wg sync.WaitGroup
	for id := range clients {
		wg.Go(func() {
			place := id
			for ctx.Err() == nil {
				if !h.step(ctx, id, place) {
					place++
					_ = Sleep(ctx, backoff) // the loop condition checks ctx
				} else if h.Pause > 0 {
					_ = Sleep(ctx, h.Pause) // the loop condition checks ctx
				}
			}
		})
	}
	wg.Wait()
	return h.Wrong()
}

// Wrong returns errors for all invalid replies so far.
func (h *History) Wrong() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return errors.Join(h.wrong...)
}

// step executes and records one operation. It reports whether the node served it.
func (h *History) step(ctx context.Context, client, place int) bool {
	conn, addr := h.nodes.At(place)
	return h.once(ctx, client, conn, h.choose(addr))
}

func (h *History) once(ctx context.Context, client int, conn *redis.Client, in input) bool {
	call := time.Since(h.Start)
	// A command that has been sent is completed even if ctx ends, because a cancelled command would have an unknown
	// outcome.
	out, err := do(context.WithoutCancel(ctx), conn, in)
	ret := time.Since(h.Start)
	op := porcupine.Operation{ClientId: client, Input: in, Call: int64(call), Output: out, Return: int64(ret)}
	switch OutcomeOf(err) {
	case Done:
		h.record(op)
		return true
	case Unknown:
		if !in.verb.reads() { // an unanswered read has no information
			op.Output, op.Return = output{unknown: true}, math.MaxInt64
			h.record(op)
		}
	case Unexpected:
		h.mu.Lock()
		if len(h.wrong) < maxWrong {
			h.wrong = append(h.wrong, fmt.Errorf("%s through %s: %w", describe(in, output{unknown: true}), in.via, err))
		}
		h.mu.Unlock()
	}
	return false
}

func (h *History) choose(via string) input {
	h.mu.Lock()
	key := h.keys[seed.Rand.IntN(len(h.keys))]
	h.mu.Unlock()
	some := verbs[key.kind]
	in := input{key: key.name, verb: some[seed.Rand.IntN(len(some))], value: strconv.FormatInt(h.unique.Add(1), 10), via: via}
	in.lives = in.verb == set && seed.Rand.IntN(2) == 0
	return in
}

func do(ctx context.Context, client *redis.Client, in input) (output, error) {
	switch in.verb {
	case get:
		return found(client.Get(ctx, in.key).Result())
	case set:
		ttl := time.Duration(0)
		if in.lives {
			ttl = time.Hour
		}
		return output{}, client.Set(ctx, in.key, in.value, ttl).Err()
	case swap:
		return found(client.SetArgs(ctx, in.key, in.value, redis.SetArgs{Get: true}).Result())
	case swapNew:
		return found(client.SetArgs(ctx, in.key, in.value, redis.SetArgs{Mode: "NX", Get: true}).Result())
	case take:
		return found(client.GetDel(ctx, in.key).Result())
	case del:
		n, err := client.Del(ctx, in.key).Result()
		return output{value: strconv.FormatInt(n, 10)}, err
	case getBoth:
		return foundBoth(client.MGet(ctx, in.key, partner(in.key)).Result())
	case setBoth:
		return output{}, client.MSet(ctx, in.key, in.value, partner(in.key), in.value).Err()
	case newBoth:
		done, err := client.MSetNX(ctx, in.key, in.value, partner(in.key), in.value).Result()
		if done {
			return output{value: "1"}, err
		}
		return output{value: "0"}, err
	case delBoth:
		n, err := client.Del(ctx, in.key, partner(in.key)).Result()
		return output{value: strconv.FormatInt(n, 10)}, err
	case tradeBoth:
		return trade(ctx, client, in)
	case watchBoth:
		return exchange(ctx, client, in)
	default:
		n, err := client.Incr(ctx, in.key).Result()
		return output{value: strconv.FormatInt(n, 10)}, err
	}
}

// trade sets both keys of a pair in a transaction that returns their old values.
func trade(ctx context.Context, client *redis.Client, in input) (output, error) {
	var old [2]*redis.StatusCmd
	err := transact(ctx, client, func(p redis.Pipeliner) error {
		for i, key := range []string{in.key, partner(in.key)} {
			old[i] = p.SetArgs(ctx, key, in.value, redis.SetArgs{Get: true})
		}
		return nil
	})
	if err != nil && !errors.Is(err, redis.Nil) { // Nil: a key had no value
		return output{}, err
	}
	first, err1 := old[0].Result()
	second, err2 := old[1].Result()
	return output{value: first, absent: err1 != nil, second: half{second, err2 == nil}}, nil
}

// exchange reads both keys of a pair and sets them in a transaction, unless one has changed.
func exchange(ctx context.Context, client *redis.Client, in input) (seen output, err error) {
	keys := []string{in.key, partner(in.key)}
	err = client.Watch(ctx, func(tx *redis.Tx) error {
		seen, err = foundBoth(tx.MGet(ctx, keys...).Result())
		if err != nil {
			return err
		}
		return transact(ctx, tx, func(p redis.Pipeliner) error {
			p.Set(ctx, keys[0], in.value, 0)
			p.Set(ctx, keys[1], in.value, 0)
			return nil
		})
	}, keys...)
	if errors.Is(err, redis.TxFailedErr) {
		return output{changed: true}, nil
	}
	return seen, err
}

// transact runs a transaction. If the server has refused to queue a command, it returns the reason for that instead of EXECABORT.
func transact(ctx context.Context, client redis.Cmdable, queue func(redis.Pipeliner) error) error {
	commands, err := client.TxPipelined(ctx, queue)
	for _, c := range commands {
		if redis.IsExecAbortError(err) && c.Err() != nil {
			err = c.Err()
		}
	}
	return err
}

func found(value string, err error) (output, error) {
	if errors.Is(err, redis.Nil) {
		return output{absent: true}, nil
	}
	return output{value: value}, err
}

func foundBoth(values []any, err error) (output, error) {
	if err != nil {
		return output{}, err
	}
	if len(values) != 2 {
		return output{}, fmt.Errorf("MGET of two keys answers %d values", len(values))
	}
	first, there := values[0].(string)
	second, both := values[1].(string)
	return output{value: first, absent: !there, second: half{second, both}}, nil
}

func (h *History) record(op porcupine.Operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	in := op.Input.(input)
	h.ops[in.key] = append(h.ops[in.key], op)
	for place := range h.keys {
		key := &h.keys[place]
		if key.name != in.key {
			continue // if no key matches, it has been replaced meanwhile
		}
		key.ops++
		if op.Output.(output).unknown {
			key.unknown++
		}
		if key.ops >= maxOpsPerKey || key.unknown >= maxUnknownPerKey {
			*key = h.newKey(key.kind)
		}
	}
}

// Summary describes the recorded operations.
func (h *History) Summary() string {
	ops, keys, unknown := h.Count()
	return fmt.Sprintf("%d operations on %d keys, %d with unknown outcome", ops, keys, unknown)
}

// Count returns the number of recorded operations, of their keys, and of the operations with an unknown outcome.
func (h *History) Count() (ops, keys, unknown int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, history := range h.ops {
		ops += len(history)
		for _, op := range history {
			if op.Output.(output).unknown {
				unknown++
			}
		}
	}
	return ops, h.made, unknown
}

// ReadAll reads every key that was ever used once more, through all nodes, and records the result. This reveals a lost
// write even if no client has read the key since. No Run may be active.
func (h *History) ReadAll(ctx context.Context, workers int) error {
	h.mu.Lock()
	looks := make([]input, 0, len(h.ops))
	for key := range h.ops {
		look := input{key: key, verb: get}
		if strings.HasPrefix(key, "{") {
			look.verb = getBoth
		}
		looks = append(looks, look)
	}
	h.mu.Unlock()
	var next atomic.Int64
	return each(ctx, workers, looks, func(ctx context.Context, look input) error {
		client := int(next.Add(1))
		for tries := 0; ; tries++ {
			conn, addr := h.nodes.At(client + tries)
			look.via = addr
			if h.once(ctx, client, conn, look) {
				return nil
			}
			if ctx.Err() != nil {
				return fmt.Errorf("read %s at the end: %w", look.key, context.Cause(ctx))
			}
			_ = Sleep(ctx, backoff) // the loop condition checks ctx
		}
	})
}
