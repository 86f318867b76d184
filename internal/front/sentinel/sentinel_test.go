package sentinel

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/redis/resp"
)

// stateOf returns a state of two nodes with the given master; -1 means none. Only the master is up after a change.
func stateOf(master int) *failover.State {
	s := &failover.State{Serving: true, Epoch: uint64(master + 1)}
	for i, host := range []string{"a", "[::1]"} {
		s.Nodes = append(s.Nodes, failover.Node{ID: ident.NodeID{byte(i + 1)}, Sentinel: host + ":26379", Addr: host + ":27379", Up: i >= master})
	}
	if master >= 0 {
		s.Master = s.Nodes[master]
	}
	return s
}

func start(t testing.TB, clients int) *Server {
	s := New(Config{Self: ident.NodeID{2}, Names: []string{"one", "two"}, MaxClients: clients, RedisVersion: resp.Redis74.String, Log: slog.New(slog.DiscardHandler)})
	s.Update(stateOf(0))
	t.Cleanup(s.Close)
	return s
}

type peer struct {
	t *testing.T
	net.Conn
	replies *resp.ReplyReader
}

func connect(t *testing.T, s *Server) *peer {
	near, far := net.Pipe()
	_ = near.SetDeadline(time.Now().Add(time.Minute))
	s.admit(far)
	return &peer{t, near, resp.NewReplyReader(near, 1<<20)}
}

func show(v resp.Value) string {
	if v.Elems == nil {
		return strings.TrimPrefix(string(v.Kind), "$") + string(v.Text)
	}
	var parts []string
	for _, e := range v.Elems {
		parts = append(parts, show(e))
	}
	return fmt.Sprintf("%c%v", v.Kind, parts)
}

// expect sends a command, unless it is empty, and requires replies that contain the given texts.
func (p *peer) expect(command string, replies ...string) {
	p.t.Helper()
	if command != "" {
		if _, err := io.WriteString(p, command+"\r\n"); err != nil {
			p.t.Fatalf("%s: %v", command, err)
		}
	}
	for _, want := range replies {
		if v, err := p.replies.Read(); err != nil || !strings.Contains(show(v), want) {
			p.t.Fatalf("%s: got %s, %v; want %s", command, show(v), err, want)
		}
	}
}

func (p *peer) expectEnd() {
	p.t.Helper()
	if v, err := p.replies.Read(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		p.t.Fatalf("got %s, %v; want the end of the connection", show(v), err)
	}
}

func TestQuestions(t *testing.T) {
	s := start(t, 1)
	p := connect(t, s)
	p.expect("SENTINEL get-master-addr-by-name two", "*[a 27379]")
	p.expect("SENTINEL get-master-addr-by-name three", "_")
	p.expect("SENTINEL master three", "-ERR No such master with that name (--sentinel-name is one,two)")
	p.expect("SENTINEL masters", "config-epoch 1 num-slaves 1 num-other-sentinels 1 quorum 2 failover-timeout 3000 parallel-syncs 1] *[name two ip a port 27379")
	p.expect("SENTINEL replicas one", "*[*[name [::1]:27379 ip ::1 port 27379")
	p.expect("SENTINEL ckquorum one", "+OK 2 usable")
	p.expect("SENTINEL failover one", "choose the master themselves")
	p.expect("SENTINEL", "wrong number of arguments for 'sentinel'")
	p.expect("SENTINEL master", "wrong number of arguments for 'sentinel|master'")
	p.expect("GET k", "This is a Sentinel")
	p.expect("ROLE", "*[sentinel *[one two]]")
	p.expect("INFO sentinel", "master1:name=two,status=ok,address=a:27379,slaves=1,sentinels=2")
	p.expect("HELLO 4", "-NOPROTO")
	p.expect("HELLO 3 AUTH u p SETNAME n", "%[server redis")
	p.expect("CLIENT GETNAME", "n")
	s.Update(stateOf(1))
	p.expect("SENTINEL sentinels one", "ip a port 26379 runid 0100000000000000000000000000000000000000 flags s_down,sentinel,disconnected ")
	p.expect("SENTINEL replicas one", " s-down-time ")
	p.expect("SENTINEL is-master-down-by-addr a 27379 0 *", "*[:1 * :0]")
	p.expect("SENTINEL get-primary-addr-by-name one", "*[::1 27379]")
	p.expect("CLIENT REPLY SKIP\r\nPING skipped\r\nPING heard", "heard")
	p.expect("CLIENT REPLY OFF\r\nPING a\r\nPING b\r\nCLIENT REPLY ON", "+OK")
	p.expect("QUIT", "+OK")
	p.expectEnd()
}

func TestSubscribersLearnOfTheNewMaster(t *testing.T) {
	s := start(t, 2)
	byName, byPattern := connect(t, s), connect(t, s)
	byName.expect("SUBSCRIBE +switch-master", "*[subscribe +switch-master :1]")
	byPattern.expect("HELLO 3", "sentinel")
	byPattern.expect("PSUBSCRIBE [-+]sdown", ">[psubscribe [-+]sdown :1]")
	s.Update(stateOf(-1))
	byName.expect("PING", "*[pong ]")
	s.Update(stateOf(1))
	byName.expect("", "*[message +switch-master one a 27379 ::1 27379]", "two a 27379 ::1 27379]")
	byPattern.expect("", ">[pmessage [-+]sdown +sdown master one a 27379]")
	byName.expect("UNSUBSCRIBE", "*[unsubscribe +switch-master :0]")
}

func TestLateSubscriberOfAPatternLearnsOfTheLostMaster(t *testing.T) {
	s := start(t, 1)
	s.Update(stateOf(1))
	connect(t, s).expect("PSUBSCRIBE +slave [-+]sdown", ":1]", ":2]", "[-+]sdown +sdown master one a 27379]")
}

func TestQuestionWaitsForTheNewMaster(t *testing.T) {
	s := start(t, 1)
	s.Update(stateOf(-1))
	p := connect(t, s)
	p.expect("SENTINEL get-master-addr-by-name one")
	s.Update(stateOf(1))
	p.expect("", "*[::1 27379]")
}

func TestNodeThatCannotServeClosesConnections(t *testing.T) {
	s := start(t, 2)
	p := connect(t, s)
	p.expect("SUBSCRIBE +switch-master", "subscribe")
	s.Update(&failover.State{})
	p.expectEnd()
	connect(t, s).expectEnd()
}

func TestNewConnectionReplacesTheSilentOne(t *testing.T) {
	s := start(t, 2)
	first, second := connect(t, s), connect(t, s)
	first.expect("PING", "+PONG")
	connect(t, s).expect("PING", "+PONG")
	second.expectEnd()
	first.expect("PING", "+PONG")
}

func TestSubscriptionsAreBounded(t *testing.T) {
	p := connect(t, start(t, 1))
	for i := range maxSubscriptions {
		p.expect(fmt.Sprint("SUBSCRIBE c", i), "subscribe")
	}
	p.expect("PSUBSCRIBE *", "at most 64 subscriptions")
}

// Monitoring agents chart these counters, and Telegraf drops all of them if the uptime is missing.
func TestInfoCounts(t *testing.T) {
	s := start(t, 2)
	first, second := connect(t, s), connect(t, s)
	first.expect("SUBSCRIBE a b c", "a", "b", "c")
	first.expect("UNSUBSCRIBE c d", "c", "d")
	first.expect("PSUBSCRIBE *", "*")
	second.expect("NONE", "-ERR")
	second.expect("INFO all", "\r\nuptime_in_seconds:")
	second.expect("INFO stats", "total_connections_received:2\r\ntotal_commands_processed:5\r\n")
	second.expect("INFO stats", "total_net_input_bytes:88\r\n")
	second.expect("INFO STATS", "evicted_clients:0\r\ntotal_error_replies:1\r\npubsub_channels:2\r\npubsub_patterns:1\r\n")
	connect(t, s).expect("INFO stats", "evicted_clients:1\r\n")
	s.Close()
	if channels, patterns := s.subscribed(); channels+patterns != 0 {
		t.Errorf("closed connections keep %d channels and %d patterns", channels, patterns)
	}
}
