package centrifuge

import (
	"context"
	"encoding/json"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/centrifugal/centrifuge"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
)

func TestMain(m *testing.M) { os.Exit(cluster.RunTests(m.Run)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const (
	channel              = "chat"
	publishers, messages = 12, 150
)

// Centrifuge numbers each message in the script that publishes it. It drops a subscriber whose next message has another number than it
// expects. Two servers publish through different nodes, and their subscribers must get every message.
func TestSubscribersKeepTheirPosition(t *testing.T) {
	short.Skip(t, short.RealTime)
	_, err := cluster.Binary()
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	c, err := cluster.New(cluster.Config{Nodes: 3, Tablets: 4, In: t.TempDir(), Logf: t.Logf})
	must(t, err)
	t.Cleanup(c.Stop)
	must(t, c.StartAll(ctx))

	servers := []*centrifuge.Node{newServer(t, c.Nodes[0].Addr), newServer(t, c.Nodes[1].Addr)}
	subscribers := []*subscriber{subscribe(ctx, t, servers[0]), subscribe(ctx, t, servers[1])}
	var running sync.WaitGroup
	for i := range publishers {
		running.Go(func() {
			for range messages {
				if _, err := servers[i%2].Publish(channel, []byte("{}"), centrifuge.WithHistory(10, time.Minute)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	for i, s := range subscribers {
		for want := uint64(1); want <= publishers*messages; want++ {
			if got := s.next(ctx, t); got.Pub.Offset != want {
				t.Fatalf("in place of message %d, the subscriber of server %d gets %s", want, i, got.text)
			}
		}
	}
}

// newServer starts a Centrifuge server whose broker is the node at addr.
func newServer(t *testing.T, addr string) *centrifuge.Node {
	server, err := centrifuge.New(centrifuge.Config{})
	must(t, err)
	shard, err := centrifuge.NewRedisShard(server, centrifuge.RedisShardConfig{Address: addr, IOTimeout: time.Minute, ConnectTimeout: time.Minute})
	must(t, err)
	broker, err := centrifuge.NewRedisBroker(server, centrifuge.RedisBrokerConfig{Shards: []*centrifuge.RedisShard{shard}})
	must(t, err)
	server.SetBroker(broker)
	server.OnConnecting(func(context.Context, centrifuge.ConnectEvent) (centrifuge.ConnectReply, error) {
		return centrifuge.ConnectReply{
			Credentials:   &centrifuge.Credentials{UserID: "reader"},
			Subscriptions: map[string]centrifuge.SubscribeOptions{channel: {EnablePositioning: true}},
		}, nil
	})
	must(t, server.Run())
	t.Cleanup(func() {
		_ = server.Shutdown(context.Background()) // the test has its result
		shard.Close()
	})
	return server
}

// subscriber is a client's connection to a server, as a centrifuge.Transport.
type subscriber struct{ pushes chan push }

// push is something that a server sends to a client.
type push struct {
	text    string
	Connect json.RawMessage
	Pub     struct{ Offset uint64 }
}

// subscribe connects a client, which the server subscribes to the channel.
func subscribe(ctx context.Context, t *testing.T, server *centrifuge.Node) *subscriber {
	s := &subscriber{make(chan push, 2*publishers*messages)}
	client, _, err := centrifuge.NewClient(ctx, server, s)
	must(t, err)
	client.Connect(centrifuge.ConnectRequest{})
	if got := s.next(ctx, t); got.Connect == nil {
		t.Fatalf("a new client gets %s", got.text)
	}
	return s
}

func (s *subscriber) next(ctx context.Context, t *testing.T) (p push) {
	t.Helper()
	select {
	case p = <-s.pushes:
	case <-ctx.Done():
		t.Fatal("a subscriber waits in vain")
	}
	return p
}

func (s *subscriber) Write(frame []byte) error {
	p := push{text: string(frame)}
	err := json.Unmarshal(frame, &p)
	s.pushes <- p
	return err
}

func (s *subscriber) WriteMany(frames ...[]byte) error {
	for _, frame := range frames {
		if err := s.Write(frame); err != nil {
			return err
		}
	}
	return nil
}

func (s *subscriber) Close(d centrifuge.Disconnect) error {
	s.pushes <- push{text: "disconnected: " + d.Reason}
	return nil
}

func (*subscriber) Name() string                      { return "test" }
func (*subscriber) AcceptProtocol() string            { return "" }
func (*subscriber) Protocol() centrifuge.ProtocolType { return centrifuge.ProtocolTypeJSON }

func (*subscriber) ProtocolVersion() centrifuge.ProtocolVersion { return centrifuge.ProtocolVersion2 }
func (*subscriber) Unidirectional() bool                        { return true }
func (*subscriber) Emulation() bool                             { return false }
func (*subscriber) DisabledPushFlags() uint64                   { return 0 }

func (*subscriber) PingPongConfig() centrifuge.PingPongConfig {
	return centrifuge.PingPongConfig{PingInterval: -1}
}
