package node

import (
	"crypto/tls"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/loop"
)

// unwatchedNode is a node whose loops replace no driver by themselves. So a session that keeps its loop stops it for good.
type unwatchedNode struct {
	*machine
	others []*client // at least one on each loop
}

// onUnwatchedLoops runs a test on a node with one loop, and on one with several.
func onUnwatchedLoops(t *testing.T, test func(*testing.T, unwatchedNode)) {
	for _, processors := range []int{2, 5} {
		passed := t.Run(fmt.Sprint(processors, " processors"), func(t *testing.T) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(processors))
			n := unwatchedNode{machine: newMachine(t)}
			n.start("--init")
			for range processors {
				c := n.client()
				c.must("+OK", "SET", "k", "v")
				n.others = append(n.others, c)
			}
			n.node.loops.Unwatch()
			test(t, n)
		})
		if !passed {
			return
		}
	}
}

// ask sends a command from each of the other clients, and returns the last reply.
func (n unwatchedNode) ask(args ...string) (reply string) {
	n.t.Helper()
	for _, c := range n.others {
		var err error
		if reply, err = c.do(args...); err != nil {
			n.t.Fatalf("another client gets no reply: %v", err)
		}
	}
	return reply
}

func (c *client) send(commands string) {
	c.t.Helper()
	if _, err := io.WriteString(c.conn, commands); err != nil {
		c.t.Fatal(err)
	}
}

// Each worker of a job queue would otherwise delay all other clients, each time it finds no job.
func TestASessionWaitsBesideItsLoop(t *testing.T) {
	onUnwatchedLoops(t, func(t *testing.T, n unwatchedNode) {
		n.client().send("BLPOP queue 0\r\n")
		eventually(t, "the session waits", func() error {
			if info := n.ask("INFO", "clients"); !strings.Contains(info, "blocked_clients:1\r") {
				return fmt.Errorf("INFO says %s", info)
			}
			return nil
		})
		n.ask("INCR", "count")
	})
}

// A client that does not read its replies delays no other.
func TestASlowClientIsServedBesideItsLoop(t *testing.T) {
	onUnwatchedLoops(t, func(t *testing.T, n unwatchedNode) {
		slow := n.client()
		slow.send(strings.Repeat("COMMAND\r\n", 1000)) // the replies exceed the buffers of a socket
		if _, err := slow.r.ReadByte(); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			n.ask("INCR", "count")
		}
	})
}

// A client that is slow to finish its handshake delays no other.
func TestAHandshakeRunsBesideItsLoop(t *testing.T) {
	onUnwatchedLoops(t, func(t *testing.T, n unwatchedNode) {
		eventually(t, "the node has a certificate", func() error {
			return tls.Client(n.client().conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(t.Context()) //nolint:gosec // as below
		})
		c := n.client()
		conn := tls.Client(c.conn, &tls.Config{
			InsecureSkipVerify: true, //nolint:gosec // the test has started this node
			VerifyConnection:   func(tls.ConnectionState) error { n.ask("INCR", "count"); return nil },
		})
		if err := conn.HandshakeContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.conn = conn
		c.r.Reset(conn)
		if got, err := c.do("PING"); got != "+PONG" {
			t.Errorf("the others were served only after the handshake had failed: %q, %v", got, err)
		}
	})
}

// The slow hash of a login delays no other client.
func TestAPasswordIsHashedBesideTheLoop(t *testing.T) {
	onUnwatchedLoops(t, func(t *testing.T, n unwatchedNode) {
		n.others[0].must("+OK", "ACL", "SETUSER", "user", "on", ">first", ">second")
		c := n.client()
		refused := func() uint64 { return n.node.server.Load().Metrics().AuthFailed }
		for range 50 { // on a busy machine, a hash may end before the others have asked
			c.must("+PONG", "PING")
			before := refused()
			c.send("AUTH user mistyped\r\n")
			for begun := false; !begun; {
				begun = strings.Contains(n.ask("CLIENT", "LIST"), " cmd=auth ")
			}
			if n.ask("PING"); refused() == before {
				return
			}
			if _, err := c.reply(); err != nil {
				t.Fatal(err)
			}
		}
		t.Error("no other client is served during a hash")
	})
}

// A key that has to come from a slow disk delays no other client, on whichever loop its session runs.
func TestADiskIsReadBesideTheLoop(t *testing.T) {
	onUnwatchedLoops(t, func(t *testing.T, n unwatchedNode) {
		reading, read := make(chan struct{}), make(chan struct{})
		defer close(read)
		beforeSlowRead := n.node.storeConfig().BeforeSlowRead
		n.node.loops.Next().NewTask(loop.Client).Start(func() {
			beforeSlowRead()
			close(reading)
			<-read
		})
		<-reading
		n.ask("INCR", "count")
	})
}
