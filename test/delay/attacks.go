package delay

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// attack is the most expensive allowed command of one kind. Several clients send it repeatedly at the same time.
type attack struct {
	name    string
	clients int
	// prepare stores the data that the command needs; nil if it needs none.
	prepare func(ctx context.Context, c *redis.Client) error
	// send sends the command once. Its last parameter is the number of the client.
	send func(ctx context.Context, c *redis.Client, who int) error
}

const (
	mostKeys  = 500_000  // the most that fit into one command with a value for each key
	longValue = 31 << 20 // close to the 32 MiB that --max-value allows
)

func do(args ...any) func(context.Context, *redis.Client, int) error {
	return func(ctx context.Context, c *redis.Client, _ int) error { return c.Do(ctx, args...).Err() }
}

// many returns a command with n keys of one tag, and a value for each key if values is set.
func many(name string, n int, values bool) []any {
	args := []any{name}
	for i := range n {
		args = append(args, fmt.Sprintf("{t}%d", i))
		if values {
			args = append(args, "v")
		}
	}
	return args
}

// long stores a long value at the key "{t}long".
func long(ctx context.Context, c *redis.Client) error {
	return c.Set(ctx, "{t}long", make([]byte, longValue), 0).Err()
}

// attacks returns the worst command of each kind. scale divides the numbers of keys and of clients.
func attacks(scale int) []attack {
	keys := mostKeys / scale
	clients := func(n int) int { return max(1, n/scale) }
	fill := func(ctx context.Context, c *redis.Client) error { return c.Do(ctx, many("MSET", keys, true)...).Err() }
	pattern := "*" + strings.Repeat("?", 1000) + "*b"
	return []attack{
		{fmt.Sprintf("MSET of %d keys", keys), 1, nil, do(many("MSET", keys, true)...)},
		{fmt.Sprintf("MGET of %d keys", keys), 1, fill, do(many("MGET", keys, false)...)},
		{fmt.Sprintf("EXISTS of %d keys", keys), 1, fill, do(many("EXISTS", keys, false)...)},
		{"KEYS with a pattern of 1 KiB", clients(16), fill, do("KEYS", pattern)},
		{"SCAN with COUNT 1,000,000,000", clients(16), fill, do("SCAN", 0, "COUNT", 1_000_000_000)},
		{"DBSIZE", clients(16), nil, do("DBSIZE")},
		{"LCS of 2,800 bytes", clients(16), func(ctx context.Context, c *redis.Client) error {
			return c.MSet(ctx, "{t}ab", strings.Repeat("ab", 1400), "{t}ba", strings.Repeat("ba", 1400)).Err()
		}, do("LCS", "{t}ab", "{t}ba")},
		{fmt.Sprintf("PFCOUNT of %d keys", keys), clients(3), func(ctx context.Context, c *redis.Client) error {
			return c.Do(ctx, append([]any{"PFADD", "{t}hyperloglog"}, many("", 3000, false)...)...).Err()
		}, do(append([]any{"PFCOUNT"}, slices.Repeat([]any{"{t}hyperloglog"}, keys)...)...)},
		{fmt.Sprintf("DEL of %d keys", keys), 1, fill, do(many("DEL", keys, false)...)},
		{"SETRANGE that makes 32 MiB", clients(60), nil, func(ctx context.Context, c *redis.Client, who int) error {
			return c.Do(ctx, "SETRANGE", fmt.Sprintf("{t}range%d", who), 32<<20-10, "x").Err()
		}},
		{"APPEND to 31 MiB", clients(60), long, do("APPEND", "{t}long", "x")},
		{"EXPIRE of 31 MiB", clients(60), long, do("EXPIRE", "{t}long", 1_000_000)},
		{"SET NX GET of 31 MiB", clients(20), long, do("SET", "{t}long", "x", "NX", "GET")},
		{"GETSET of 31 MiB", clients(8), long, do("GETSET", "{t}long", strings.Repeat("x", longValue))},
		{"SET of 31 MiB", clients(8), nil, do("SET", "{t}long", strings.Repeat("x", longValue))},
		{"GET of 31 MiB", clients(20), long, do("GET", "{t}long")},
		{"20,000 SETs in one pipeline", clients(8), nil, func(ctx context.Context, c *redis.Client, who int) error {
			_, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
				for i := range 20_000 {
					p.Set(ctx, fmt.Sprintf("import%d:%d", who, i), "v", 0)
				}
				return nil
			})
			return err
		}},
		{"COMMAND DOCS", clients(16), nil, do("COMMAND", "DOCS")},
		{"FLUSHALL", 1, nil, do("FLUSHALL")},
	}
}

// refused reports whether an error means that the node or the cluster is overloaded.
func refused(err error) bool {
	if errors.Is(err, redis.Nil) {
		return true
	}
	for _, code := range []string{"TRYAGAIN", "CLUSTERDOWN", "UNCERTAIN", "OOM", "ERR the reply", "ERR the values", "ERR the command would read"} {
		if strings.HasPrefix(err.Error(), code) {
			return true
		}
	}
	return false
}

// percentile returns the value at the given share of the sorted values.
func percentile[T any](sorted []T, share float64) (v T) {
	if len(sorted) == 0 {
		return v
	}
	return sorted[min(len(sorted)-1, int(math.Ceil(share*float64(len(sorted))))-1)]
}
