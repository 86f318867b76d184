package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	protocol "github.com/quorddb/quord/internal/redis/resp"
)

// acrossRows returns the rows of the group across: programs that use keys of several tablets together. A cluster avoids splits under some of them, until its
// data leaves no choice. So these rows compare three nodes with one tablet with a new cluster of twelve nodes and splitTablets.
func acrossRows() (rows []growthRow) {
	add := func(name string, m mix, setting ...string) {
		rows = append(rows, growthRow{name: name, program: m.run, split: true, setting: setting})
	}
	transactions, tenSets := mix{operation: twoSets, depth: 1}, mix{operation: setTen, depth: 1}
	mixed, limiter := mix{operation: sharedConnection, depth: 16}, mix{operation: rateLimiter, depth: 16}
	add("MULTI of two unrelated keys", transactions)
	add("MSET of ten", tenSets)
	add("MSET of ten, with history", tenSets, "history", "1h")
	add("mixed pipelines", mixed)
	add("mixed pipelines, unordered", mixed, "pipelines", "unordered")
	mixed.scripts = true
	add("mixed pipelines, 1 % scripts", mixed)
	add("pipelines of a rate limiter", limiter)
	add("pipelines of a rate limiter, unordered", limiter, "pipelines", "unordered")
	add("SET beside one client's MSETs", mix{operation: setOne, depth: 1, first: setTen})
	return rows
}

// mix describes a program whose connections each send a pipeline, and wait for its replies.
type mix struct {
	operation func(*commandList)
	depth     int                // operations in a pipeline. With pipelines, the program has a quarter of the connections
	scripts   bool               // one operation in a hundred is a Lua script on two keys
	first     func(*commandList) // if set, the operation of the first connection
}

// commandList collects the commands of a pipeline.
type commandList struct {
	*rand.Rand
	keys     int
	value    string
	out      []byte
	commands int
}

func (s *commandList) key(prefix string) string { return prefix + strconv.Itoa(s.IntN(s.keys)) }

func (s *commandList) add(args ...string) {
	s.out = protocol.AppendCommand(s.out, args...)
	s.commands++
}

func setOne(s *commandList) { s.add("SET", s.key("a:"), s.value) }

func twoSets(s *commandList) {
	s.add("MULTI")
	s.add("SET", s.key("a:"), s.value)
	s.add("SET", s.key("b:"), s.value)
	s.add("EXEC")
}

func setTen(s *commandList) {
	args := []string{"MSET"}
	for range 10 {
		args = append(args, s.key("m:"), s.value)
	}
	s.add(args...)
}

// sharedConnection adds a command of many unrelated callers.
func sharedConnection(s *commandList) {
	switch n := s.IntN(16); {
	case n < 10:
		s.add("GET", s.key("a:"))
	case n < 13:
		setOne(s)
	case n == 13:
		s.add("DEL", s.key("a:"))
	case n == 14:
		s.add("SADD", s.key("set:"), s.key(""))
	default:
		s.add("ZADD", s.key("zset:"), s.key(""), s.key(""))
	}
}

func rateLimiter(s *commandList) {
	key := s.key("limit:")
	s.add("MULTI")
	s.add("INCR", key)
	s.add("EXPIRE", key, "60")
	s.add("EXEC")
}

// run implements program.
func (m mix) run(ctx context.Context, o options, addrs []string, report func(int64)) (int64, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	connections := o.each * len(addrs)
	if m.depth > 1 {
		connections = max(connections/4, 1)
	}
	var done atomic.Int64
	var all sync.WaitGroup
	for i := range connections {
		s, own := &commandList{Rand: rand.New(rand.NewPCG(uint64(i), 1)), keys: o.keys, value: strings.Repeat("v", o.size)}, m
		if i == 0 && m.first != nil {
			own.operation = m.first
		}
		all.Go(func() { fail(own.connection(ctx, addrs[i%len(addrs)], s, &done)) })
	}
	for second := time.Tick(time.Second); ctx.Err() == nil; {
		<-second
		report(done.Load())
	}
	all.Wait()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return 0, err
	}
	return done.Load(), nil
}

// connection sends pipelines until ctx ends or a command fails.
func (m mix) connection(ctx context.Context, addr string, s *commandList, done *atomic.Int64) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	for replies := protocol.NewReplyReader(conn, 1<<20); ctx.Err() == nil; done.Add(int64(m.depth)) {
		s.out, s.commands = s.out[:0], 0
		for range m.depth {
			if m.scripts && s.IntN(100) == 0 {
				s.add("EVAL", "return redis.call('incrby', KEYS[2], redis.call('incr', KEYS[1]))", "2", s.key("x:"), s.key("y:"))
			} else {
				m.operation(s)
			}
		}
		if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			return err
		}
		if _, err := conn.Write(s.out); err != nil {
			return err
		}
		for range s.commands {
			v, err := replies.Read()
			if err := errors.Join(err, v.Err()); err != nil {
				return fmt.Errorf("a command has failed: %w", err)
			}
		}
	}
	return nil
}
