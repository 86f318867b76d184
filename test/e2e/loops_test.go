package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// On a large machine, clients that wake each other are on different loops, and none is on the worker's. All kinds of clients work at
// once, more of each than there are loops. Afterwards no session is left, and the node stops and starts with all data.
func TestClientsOnSeveralLoops(t *testing.T) {
	t.Parallel()
	const teams = 17
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 16, Env: []string{"GOMAXPROCS=16"}})
	n := c.Nodes[0]
	ctx := within(t, 3*time.Minute, "the clients")
	certificate, errs, code, err := c.Quord(ctx, n, "ca")
	if err != nil || code != 0 {
		t.Fatalf("quord ca: exit code %d, %v: %s", code, err, errs)
	}
	plain := redis.Options{Addr: n.Addr, ReadTimeout: time.Minute, WriteTimeout: time.Minute, MaxRetries: -1}
	encrypted := plain
	encrypted.TLSConfig = trusting(string(certificate))
	var all sync.WaitGroup
	for i := range teams {
		for kind, work := range map[string]func(team) error{
			"count": team.count, "queue": team.queue, "channel": team.publish, "cache": team.cache, "kill": team.kill,
		} {
			all.Go(func() {
				first, second := plain, encrypted
				if i%2 == 1 {
					first, second = second, first
				}
				m := team{ctx, fmt.Sprint(kind, i), redis.NewClient(&first), redis.NewClient(&second)}
				if err := errors.Join(work(m), m.first.Close(), m.second.Close()); err != nil {
					t.Errorf("%s: %v", m.key, err)
				}
			})
		}
	}
	all.Wait()

	last := client(t, n)
	list := func() string { return last.ClientList(ctx).Val() }
	until(ctx, t, func() bool { return strings.Count(list(), "\n") == 1 }, func() string { return "sessions are left:\n" + list() })
	must(t, n.Terminate(ctx))
	must(t, n.Start())
	must(t, n.WaitReady(ctx))
	last = client(t, n)
	for i := range teams {
		if got, err := last.Get(ctx, fmt.Sprint("count", i)).Int(); got != teamRounds*teamPipeline {
			t.Errorf("after a restart, counter %d is %d, %v", i, got, err)
		}
	}
}

const teamRounds, teamPipeline = 30, 16

// team is two clients that share a key or a channel. One of them uses TLS.
type team struct {
	ctx           context.Context
	key           string
	first, second *redis.Client
}

// count requires that one client reads each acknowledged pipeline of the other.
func (m team) count() error {
	for round := 1; round <= teamRounds; round++ {
		p := m.first.Pipeline()
		for range teamPipeline {
			p.Incr(m.ctx, m.key)
		}
		if _, err := p.Exec(m.ctx); err != nil {
			return err
		}
		if got, err := m.second.Get(m.ctx, m.key).Int(); got != round*teamPipeline {
			return fmt.Errorf("round %d: the counter is %d, %v", round, got, err)
		}
	}
	return nil
}

// queue passes each element to a client that waits for it.
func (m team) queue() error {
	for round := range teamRounds {
		popped := make(chan *redis.StringSliceCmd, 1)
		go func() { popped <- m.second.BLPop(m.ctx, time.Minute, m.key) }()
		err := m.first.RPush(m.ctx, m.key, round).Err()
		if got := <-popped; err != nil || got.Err() != nil || got.Val()[1] != strconv.Itoa(round) {
			return fmt.Errorf("round %d: %v, %v", round, got, err)
		}
	}
	return nil
}

// publish requires that a subscriber gets all messages in their order.
func (m team) publish() error {
	subscriber := m.second.Subscribe(m.ctx, m.key)
	defer subscriber.Close()
	if _, err := subscriber.Receive(m.ctx); err != nil {
		return err
	}
	for round := range teamRounds {
		if err := m.first.Publish(m.ctx, m.key, round).Err(); err != nil {
			return err
		}
	}
	for round := range teamRounds {
		got, err := subscriber.ReceiveTimeout(m.ctx, time.Minute)
		if message, ok := got.(*redis.Message); !ok || message.Payload != strconv.Itoa(round) {
			return fmt.Errorf("message %d is %v, %v", round, got, err)
		}
	}
	return nil
}

// cache requires an invalidation for each write of a key that a client tracks. One that crosses a read may come twice.
func (m team) cache() error {
	invalidated := make(chan struct{}, 2*teamRounds+1) // and one for the end
	o := m.second.Options()
	reader, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{o.Addr}, TLSConfig: o.TLSConfig, ForceSingleClient: true, PipelineMultiplex: -1,
		Dialer: net.Dialer{Timeout: time.Minute}, ConnWriteTimeout: time.Minute,
		OnInvalidations: func([]rueidis.RedisMessage) { invalidated <- struct{}{} },
	})
	if err != nil {
		return err
	}
	defer reader.Close()
	for round := range teamRounds {
		if err := m.first.Set(m.ctx, m.key, round, 0).Err(); err != nil {
			return err
		}
		for got, wait := int64(-1), round > 0; got != int64(round); wait = true {
			if wait {
				select {
				case <-invalidated:
				case <-m.ctx.Done():
					return fmt.Errorf("round %d has no invalidation; the latest read gave %d", round, got)
				}
			}
			if got, err = reader.DoCache(m.ctx, reader.B().Get().Key(m.key).Cache(), time.Hour).AsInt64(); err != nil {
				return fmt.Errorf("round %d: %w", round, err)
			}
		}
	}
	return nil
}

// kill ends connections in several states: by CLIENT KILL, and by a reset as from a client that has died.
func (m team) kill() error {
	for _, commands := range []string{
		"", "*2\r\n$3\r\nGET", "BLPOP " + m.key + " 0\r\n", "SUBSCRIBE " + m.key + "\r\n", strings.Repeat("INCR "+m.key+":count\r\n", 100),
		strings.Repeat("COMMAND\r\n", 100),
	} {
		for _, reset := range []bool{false, true} {
			if err := m.killAfter(commands, reset); err != nil {
				return fmt.Errorf("after %.20q: %w", commands, err)
			}
		}
	}
	return nil
}

func (m team) killAfter(commands string, reset bool) error {
	conn, err := net.Dial("tcp", m.first.Options().Addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	var id int64
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "CLIENT ID\r\n"); err != nil {
		return err
	}
	if _, err := fmt.Fscanf(conn, ":%d\n", &id); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, commands); err != nil {
		return err
	}
	if reset {
		return conn.(*net.TCPConn).SetLinger(0)
	}
	if killed, err := m.first.ClientKillByFilter(m.ctx, "ID", fmt.Sprint(id)).Result(); killed != 1 {
		return fmt.Errorf("CLIENT KILL replies %d, %v", killed, err)
	}
	if _, err := io.Copy(io.Discard, conn); err != nil && !errors.Is(err, syscall.ECONNRESET) {
		return fmt.Errorf("the killed connection stays open: %w", err)
	}
	return nil
}
