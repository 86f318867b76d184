package differential

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// A program that sends the feed to Redis gets the keys of the cluster there. The keys lie in several tablets, so many commands are batches.
func TestTheFeedGivesRedisEqualKeys(t *testing.T) {
	compareReplay(t, newTestRedis8(t), append(gen.Collections(), ""), redisTakes)
}

// redisTakes reports whether Redis can store what a generated command writes. A script runs the command after its key.
func redisTakes(c request.Command) bool {
	if c.Spec == nil {
		return true
	}
	if c.Spec.Group == "scripting" && len(c.Args) > 4 {
		return redisTakes(request.NewCommand(c.Args[4:]...))
	}
	return c.Spec.Group != "bf" && c.Spec.Group != "json" && !outlastsRedis(c) // Redis has these types in modules
}

func TestScriptsWriteNoTypesOfModulesForRedis(t *testing.T) {
	for line, want := range map[string]bool{"EVAL s 1 k BF.ADD k x": false, "FCALL f 1 k JSON.SET k $ 1": false, "EVAL s 1 k SADD k x": true} {
		if got := redisTakes(request.NewCommand(bytes.Fields([]byte(line))...)); got != want {
			t.Errorf("%s is sent: %t", line, got)
		}
	}
}

// Valkey also stores the fields that expire too late for Redis.
func TestTheFeedGivesValkeyEqualHashes(t *testing.T) {
	compareReplay(t, newTestValkey(t), []string{"hash"}, func(c request.Command) bool { return c.Spec.Group == "hash" || c.Spec.Name == "del" })
}

// outlastsRedis reports whether a command may give a field an expiry beyond 46 bits, which Redis cannot store.
func outlastsRedis(c request.Command) bool {
	expires := strings.Contains(c.Spec.Name, "ex")
	return c.Spec.Group == "hash" && expires && slices.ContainsFunc(c.Args, func(word []byte) bool {
		n, _ := resp.ParseInt(word)
		return n >= 1<<46
	})
}

// compareReplay gives a cluster those generated writes of some groups that a server can take, and that server the feed.
func compareReplay(t *testing.T, redis *Redis, groups []string, takes func(request.Command) bool) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 1, Tablets: 4})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	conn, err := net.Dial("tcp", c.Nodes[0].Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	quord := &Redis{conn: conn, r: bufio.NewReader(conn)}
	must(t, quord, "HELLO 3")
	must(t, quord, "QUORD.SETTING history 1h")
	cursor := string(parsed(t, do(t, quord, "QUORD.CHANGES", "$")).Elems[0].Text)
	for _, group := range groups {
		s := gen.New(gen.Config{Seed: *seed, Group: group, Now: time.Now().UnixMilli(), MaxValue: 10_000})
		for range 8 {
			for range *commands / 60 {
				if c := request.NewCommand(s.Next()...); c.Spec != nil && c.Spec.IsWrite() && takes(c) {
					do(t, quord, words(c.Args)...)
				}
			}
			cursor = replayChanges(t, quord, redis, cursor)
			names := keysOf(t, quord)
			if others := keysOf(t, redis); !slices.Equal(names, others) {
				t.Fatalf("group %q: Redis has the keys %q instead of %q", group, others, names)
			}
			for _, key := range names {
				if want, got := contentOf(t, quord, key), contentOf(t, redis, key); want != got {
					t.Fatalf("group %q: Redis has another value for %q\nquord: %.1500s\nredis: %.1500s", group, key, want, got)
				}
			}
		}
		must(t, quord, "FLUSHALL")
	}
}

func parsed(t *testing.T, reply []byte) resp.Value {
	t.Helper()
	v, _, err := resp.Parse(reply)
	if err != nil || v.Err() != nil {
		t.Fatalf("the reply is %.300q", reply)
	}
	return v
}

// replayChanges sends all acknowledged changes after a cursor to Redis, and returns the next cursor. Database 0 stays selected.
// An empty reply is not the end: a batch is acknowledged before its tablets record it. So it reads until a reply's `until` has passed its start.
func replayChanges(t *testing.T, quord, redis *Redis, cursor string) string {
	t.Helper()
	for start := time.Now(); ; {
		reply := parsed(t, do(t, quord, "QUORD.CHANGES", cursor))
		cursor = string(reply.Elems[0].Text)
		for _, transaction := range reply.Elems[2].Elems {
			for _, c := range transaction.Elems[3].Elems {
				var args []string
				for _, word := range c.Elems[1:] {
					args = append(args, string(word.Text))
				}
				do(t, redis, "SELECT", string(c.Elems[0].Text))
				if answer := do(t, redis, args...); answer[0] == '-' {
					t.Fatalf("Redis answers %.100q with %s", args, answer)
				}
			}
		}
		until, _ := reply.Elems[1].Int()
		if until > start.UnixMilli() {
			do(t, redis, "SELECT", "0")
			return cursor
		}
		if time.Since(start) > time.Minute {
			t.Fatalf("until stays at %d, and the last write was before %d", until, start.UnixMilli())
		}
	}
}

// contentOf describes a key in a way that does not depend on how a server stores it.
func contentOf(t *testing.T, r *Redis, key string) string {
	t.Helper()
	ask := func(args ...string) resp.Value { return parsed(t, do(t, r, args...)) }
	var lines []string
	switch kind := string(ask("TYPE", key).Text); kind {
	case "string":
		if value := ask("GET", key); strings.HasPrefix(string(value.Text), "HYLL") {
			lines = append(lines, string(do(t, r, "PFCOUNT", key)))
		} else {
			lines = append(lines, value.String())
		}
	case "list":
		lines = append(lines, ask("LRANGE", key, "0", "-1").String())
	case "set":
		for _, m := range ask("SMEMBERS", key).Elems {
			lines = append(lines, m.String())
		}
	case "zset":
		for _, m := range ask("ZRANGE", key, "0", "-1", "WITHSCORES").Elems {
			var score float64
			_, _ = fmt.Sscan(string(m.Elems[1].Text), &score) // the servers write other digits, and differ in the sign of 0
			lines = append(lines, fmt.Sprint(m.Elems[0], math.Abs(score), score < 0))
		}
	case "hash":
		for pair := range slices.Chunk(ask("HGETALL", key).Elems, 2) {
			lines = append(lines, fmt.Sprint(pair, ask("HPEXPIRETIME", key, "FIELDS", "1", string(pair[0].Text))))
		}
	case "stream":
		lines = append(lines, ask("XRANGE", key, "-", "+").String())
		for _, g := range ask("XINFO", "GROUPS", key).Elems {
			name, _ := g.Lookup("name")
			last, _ := g.Lookup("last-delivered-id")
			consumers, _ := g.Lookup("consumers")
			lines = append(lines, fmt.Sprint(name, last, consumers))
			for _, p := range ask("XPENDING", key, string(name.Text), "-", "+", "1000000").Elems {
				lines = append(lines, fmt.Sprint(name, p.Elems[0], p.Elems[1], p.Elems[3]))
			}
		}
	default:
		t.Fatalf("%q has the type %s", key, kind)
	}
	slices.Sort(lines)
	return fmt.Sprint(ask("PEXPIRETIME", key), lines)
}
