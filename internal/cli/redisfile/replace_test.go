package redisfile

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/parts"
)

// keysOfParts has a script for each type, which stores a key that is copied in several parts.
var keysOfParts = map[string]string{
	"list":   `for i = 1, 2100 do redis.call('RPUSH', 'k', i) end`,
	"set":    `for i = 1, 2100 do redis.call('SADD', 'k', i) end`,
	"zset":   `for i = 1, 2100 do redis.call('ZADD', 'k', i, i) end`,
	"hash":   `for i = 1, 2100 do redis.call('HSET', 'k', i, i) end`,
	"stream": `for i = 1, 5 do redis.call('XADD', 'k', i, 'f', string.rep('x', 1e6)) end`,
	"bitmap": `redis.call('SETBIT', 'k', 5e8, 1) for i = 0, 2 do redis.call('SETRANGE', 'k', i * 2e7, string.rep('x', 6e5)) end`,
	"bloom":  `redis.call('BF.RESERVE', 'k', 0.01, 4e6) for i = 1, 50 do redis.call('BF.ADD', 'k', i) end`,
}

// copyThrough copies the keys of another server as an import does. after is called for each pipeline of writes, and may end the copy.
func (s server) copyThrough(from server, after func() error) (same bool, err error) {
	ctx := s.t.Context()
	w := keycopy.Writer{Ask: func(ctx context.Context, database int, commands [][]any) ([]any, error) {
		replies, err := s.server.Ask(ctx, database, commands)
		return replies, errors.Join(err, after())
	}}
	d := keycopy.Differ{From: &keycopy.Reader{Ask: from.in(0)}, To: &keycopy.Reader{Ask: s.in(0)}, Writer: &w, Same: func() { same = true }}
	err = d.From.Each(ctx, func(k *keycopy.Key) error {
		if err := d.Add(ctx, k); err != nil {
			return err
		}
		return w.Flush(ctx)
	})
	if err == nil {
		err = d.Flush(ctx)
	}
	return same, err
}

// A program finds the earlier value of a key until the copy has stored all of the new one. So a copy that fails destroys nothing.
func TestAKeyIsReplacedWhole(t *testing.T) {
	from, to := newServer(t), newServer(t)
	const earlier = `{"earlier":true}`
	hasEarlier := func() bool {
		value, _, _ := to.do(t.Context(), 0, "JSON.GET", "k")
		return value == earlier
	}
	for kind, script := range keysOfParts {
		from.must("DEL", "k")
		from.must("EVAL", script, 0)
		to.must("DEL", "k")
		to.must("JSON.SET", "k", "$", earlier)
		stopped, pipelines := errors.New("the connection breaks"), 0
		if _, err := to.copyThrough(from, func() error { return stopped }); !errors.Is(err, stopped) || !hasEarlier() {
			t.Fatalf("%s: after %v, the key has the type %v", kind, err, to.must("TYPE", "k"))
		}
		var seen []bool
		_, err := to.copyThrough(from, func() error {
			pipelines, seen = pipelines+1, append(seen, hasEarlier())
			return nil
		})
		if want := strings.Repeat("true ", pipelines-1) + "false"; err != nil || pipelines < 3 || fmt.Sprint(seen) != "["+want+"]" {
			t.Errorf("%s: %v; after each pipeline, the key has its earlier value: %v", kind, err, seen)
		}
		if same, err := to.copyThrough(from, func() error { return nil }); !same || err != nil || to.must("EXISTS", parts.StagingName("k")) != int64(0) {
			t.Errorf("%s: the copy differs, or has left its parts: %v", kind, err)
		}

		// If the target evicts the first parts, the others must not pass for the key.
		to.must("DEL", "k")
		pipelines = 0
		_, err = to.copyThrough(from, func() error {
			if pipelines++; pipelines == 1 {
				to.must("DEL", parts.StagingName("k"))
			}
			return nil
		})
		if n := to.must("EXISTS", "k", parts.StagingName("k")); err != nil || n != int64(0) {
			t.Errorf("%s: %v; after an eviction, the target has %v keys", kind, err, n)
		}
	}
}

// If the target evicts the parts of a file's key, at any command, the key stays as it was and is named.
func TestAnEvictionKeepsTheEarlierValue(t *testing.T) {
	const oldTarget = "stream, for a target before Redis 6.2"
	from, to, scripts := newServer(t), newServer(t), maps.Clone(keysOfParts)
	scripts[oldTarget] = scripts["stream"]
	scripts["hash with expiries"] = scripts["hash"] + ` for i = 1, 2100 do redis.call('HPEXPIREAT', 'k', '4102444800000', 'FIELDS', 1, i) end`
	for kind, script := range scripts {
		from.must("DEL", "k")
		from.must("EVAL", script, 0)
		from.must("PEXPIREAT", "k", 4_102_444_800_000)
		for at, evicted := 1, true; evicted; at++ {
			to.must("SET", "k", "earlier")
			var refused []string
			sent, hit := 0, false
			w := keycopy.Writer{KeepsEarlier: true, Now: time.Now, NoPXAT: kind == oldTarget, Refused: func(_ context.Context, _ int, name string, _ error) error {
				refused = append(refused, name)
				return nil
			}}
			w.Ask = func(ctx context.Context, database int, commands [][]any) (replies []any, err error) {
				for len(commands) > 0 && err == nil { // one command or one transaction at a time
					n := 1
					if commands[0][0] == "MULTI" {
						n += slices.IndexFunc(commands, func(c []any) bool { return c[0] == "EXEC" })
					}
					if sent++; sent == at {
						hit = to.must("DEL", parts.StagingName("k")) == int64(1)
					}
					var some []any
					some, err = to.server.Ask(ctx, database, commands[:n])
					replies, commands = append(replies, some...), commands[n:]
				}
				return replies, err
			}
			err := (&keycopy.Reader{Ask: from.in(0)}).Each(t.Context(), func(k *keycopy.Key) error { return w.Write(t.Context(), k) })
			w.End()
			err = errors.Join(err, w.Flush(t.Context()))
			value, _, _ := to.do(t.Context(), 0, "GETRANGE", "k", 0, 9)
			if err != nil || hit != (value == "earlier") || hit != slices.Equal(refused, []string{"k"}) || to.must("EXISTS", parts.StagingName("k")) != int64(0) {
				t.Fatalf("%s, evicted before command %d (%t): %v; the key has %.20q, and %q are refused", kind, at, hit, err, value, refused)
			}
			evicted = sent > at
		}
	}
}

// Readers of a standby do not find a list shortened while an element in its middle changes.
func TestAListIsNotCutForAChange(t *testing.T) {
	from, to := newServer(t), newServer(t)
	for _, s := range []server{from, to} {
		s.must("EVAL", `for i = 1, 4000 do redis.call('RPUSH', 'k', i) end`, 0)
	}
	from.must("LSET", "k", 1500, "new")
	_, err := to.copyThrough(from, func() error {
		if n := to.must("LLEN", "k"); n != int64(4000) {
			return fmt.Errorf("the list has %v elements", n)
		}
		return nil
	})
	if got := to.must("LINDEX", "k", 1500); err != nil || got != "new" {
		t.Errorf("%v; the element is %v", err, got)
	}
}

// The source may be importing a key itself, and so have its staging name. The parts there must not take the place of the key.
func TestAStagingNameAmongTheKeys(t *testing.T) {
	ctx, to := t.Context(), newServer(t)
	staging := parts.StagingName("k")
	for _, names := range [][]string{{"k", staging}, {staging, "k"}} {
		w := keycopy.Writer{Ask: to.server.Ask}
		for _, name := range names {
			if err := w.Write(ctx, &keycopy.Key{Name: name, Type: keycopy.List, Elements: []string{name}, Partial: name == "k" || name == names[0]}); err != nil {
				t.Fatal(err)
			}
			w.End()
		}
		if err := w.Flush(ctx); err != nil || fmt.Sprint(to.must("LRANGE", "k", 0, -1)) != "[k]" {
			t.Errorf("after %q, the key has %v: %v", names, to.must("LRANGE", "k", 0, -1), err)
		}
	}
}
