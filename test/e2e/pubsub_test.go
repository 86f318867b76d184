package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
)

// Programs on different nodes talk with each other through channels: servers of Socket.IO, and clients of two Go libraries.
// One node is killed meanwhile, and comes back. The others are not affected, and afterwards all of them hear each other
// again.
func TestProgramsTalkThroughChannels(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute, "publishing and subscribing")
	installPrograms(ctx, t)
	c := newCluster(t, cluster.Config{Nodes: 3})
	plain, sharded := startSocketIO(ctx, t, c, "plain"), startSocketIO(ctx, t, c, "sharded")
	all := []int{0, 1, 2}
	a := newAudience(ctx, t, c)
	talk := func(nodes ...int) {
		t.Helper()
		begun := time.Now()
		defer func() { t.Logf("the programs at %d nodes have talked after %s", len(nodes), took(begun)) }()
		a.talk(nodes)
		plain.talk(nodes)
		sharded.talk(nodes)
	}
	talk(all...)
	must(t, c.Nodes[2].Kill())
	talk(0, 1)
	must(t, c.Nodes[2].Start())
	must(t, c.Nodes[2].WaitReady(ctx))
	talk(all...)
}

// socketIO is the program socketio.js, with one server for each node.
type socketIO struct {
	ctx context.Context
	t   *testing.T
	in  io.Writer
	out *bufio.Scanner
}

func startSocketIO(ctx context.Context, t *testing.T, c *cluster.Cluster, adapter string) *socketIO {
	t.Helper()
	cmd := exec.CommandContext(ctx, "node", append([]string{"programs/socketio.js", adapter}, c.Addresses()...)...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		in.Close()
		_ = cmd.Wait() // the end of ctx has killed it
	})
	s := &socketIO{ctx, t, in, bufio.NewScanner(out)}
	if got := s.line(); got != "ok" {
		t.Fatalf("socketio.js says %q at its start", got)
	}
	return s
}

func (s *socketIO) line() string {
	s.t.Helper()
	if !s.out.Scan() {
		s.t.Fatalf("socketio.js has ended: %v, %v", s.out.Err(), context.Cause(s.ctx))
	}
	return s.out.Text()
}

// talk waits until the servers at some nodes reach the clients of each other.
func (s *socketIO) talk(nodes []int) {
	s.t.Helper()
	var latest string
	until(s.ctx, s.t, func() bool {
		if _, err := fmt.Fprintln(s.in, strings.Trim(fmt.Sprint(nodes), "[]")); err != nil {
			s.t.Fatal(err)
		}
		latest = s.line()
		if strings.HasPrefix(latest, "error: ") {
			s.t.Fatalf("Socket.IO at the nodes %v: %s", nodes, latest)
		}
		return latest == "ok"
	}, func() string { return latest })
}

// audience is a subscriber of a channel at each node, and one of a pattern. The libraries subscribe again after a
// connection was lost.
type audience struct {
	ctx      context.Context
	t        *testing.T
	clients  []*redis.Client
	channels []<-chan *redis.Message
	pattern  chan string
	sent     int
}

func newAudience(ctx context.Context, t *testing.T, c *cluster.Cluster) *audience {
	t.Helper()
	a := &audience{ctx: ctx, t: t, pattern: make(chan string, 1000)}
	for _, n := range c.Nodes {
		a.clients = append(a.clients, client(t, n))
		sub := client(t, n).Subscribe(ctx, "news")
		t.Cleanup(func() { sub.Close() })
		_, err := sub.Receive(ctx)
		must(t, err)
		a.channels = append(a.channels, sub.Channel(redis.WithChannelHealthCheckInterval(time.Second)))
	}
	conn, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{c.Nodes[1].Addr}, DisableCache: true, ForceSingleClient: true})
	must(t, err)
	t.Cleanup(conn.Close)
	subscribed := make(chan struct{})
	go func() {
		_ = conn.Receive(rueidis.WithOnSubscriptionHook(ctx, func(rueidis.PubSubSubscription) { close(subscribed) }),
			conn.B().Psubscribe().Pattern("n*s").Build(), func(m rueidis.PubSubMessage) { a.pattern <- m.Message }) // until the test ends
	}()
	select {
	case <-subscribed:
	case <-ctx.Done():
		t.Fatal("rueidis has not subscribed")
	}
	return a
}

// talk publishes messages through some nodes. As soon as all subscribers there are connected again, each gets all of them in
// order, and PUBLISH counts them.
func (a *audience) talk(nodes []int) {
	a.t.Helper()
	publish := func(via int) int64 {
		a.sent++
		n, err := a.clients[via].Publish(a.ctx, "news", a.sent).Result()
		must(a.t, err)
		return n
	}
	want := int64(len(nodes) + 1)
	until(a.ctx, a.t, func() bool { return publish(nodes[0]) == want }, func() string { return "subscribers are missing" })
	first := a.sent
	for i := range 100 {
		if got := publish(nodes[i%len(nodes)]); got != want {
			a.t.Errorf("message %d has reached %d subscribers, want %d", a.sent, got, want)
		}
	}
	for _, n := range nodes {
		a.receive(fmt.Sprint("node ", n), first, func() string {
			select {
			case m := <-a.channels[n]:
				return m.Payload
			case <-a.ctx.Done():
				return "nothing"
			}
		})
	}
	a.receive("the pattern", first, func() string {
		select {
		case m := <-a.pattern:
			return m
		case <-a.ctx.Done():
			return "nothing"
		}
	})
}

// receive checks that a subscriber gets all messages from the first one on.
func (a *audience) receive(who string, first int, next func() string) {
	a.t.Helper()
	got := next()
	for got != fmt.Sprint(first) && got != "nothing" { // some of the earlier ones may be lost
		got = next()
	}
	for i := first; i <= a.sent; i++ {
		if got != fmt.Sprint(i) {
			a.t.Fatalf("the subscriber at %s has received message %s instead of %d", who, got, i)
		}
		if i < a.sent {
			got = next()
		}
	}
}
