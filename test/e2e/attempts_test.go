package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// stall is the way to a node that stalls once. It keeps the first bytes that have a word, and ends their connection, as a tool's timeout
// would. The node gets them when it resumes.
type stall struct {
	net.Listener
	once sync.Once
	held chan func() string
}

func newStall(t *testing.T, n *cluster.Node, word string) *stall {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	s := &stall{Listener: l, held: make(chan func() string, 1)}
	go func() {
		for tool, err := l.Accept(); err == nil; tool, err = l.Accept() {
			if node, err := net.Dial("tcp", n.Addr); err == nil {
				go s.relay(tool, node, word)
			}
		}
	}()
	return s
}

func (s *stall) relay(tool, node net.Conn, word string) {
	defer tool.Close()
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		_, _ = io.Copy(tool, node) // ends with the connection
	}()
	for b := make([]byte, 64<<10); ; {
		n, err := tool.Read(b)
		stalls := false
		if bytes.Contains(b[:n], []byte(word)) {
			s.once.Do(func() { stalls = true })
		}
		if stalls {
			_ = tool.SetReadDeadline(time.Now().Add(time.Second))
			rest, _ := io.ReadAll(tool) // of the pipeline
			_ = node.SetReadDeadline(time.Now())
			<-copied
			s.held <- func() string {
				defer node.Close()
				_ = node.SetDeadline(time.Now().Add(time.Minute))
				_, _ = node.Write(append(append(b[:n], rest...), "QUIT\r\n"...)) // the replies tell
				replies, _ := io.ReadAll(node)
				return string(replies)
			}
			return
		}
		if _, failed := node.Write(b[:n]); err != nil || failed != nil {
			_ = node.Close()
			return
		}
	}
}

// resume lets the node execute what it has missed.
func (s *stall) resume(t *testing.T) {
	t.Helper()
	select {
	case resume := <-s.held:
		if replies := resume(); !strings.Contains(replies, "-SUPERSEDED") {
			t.Errorf("the late writes answer %.200q", replies)
		}
	default:
		t.Fatal("the node has not stalled")
	}
}

// The late first part of a large list would replace the whole list, after the tool has ended with 0.
func TestAStalledNodeUndoesNoRestoreOrImport(t *testing.T) {
	t.Parallel()
	from, to := newCluster(t, cluster.Config{Nodes: 1}).Nodes[0], newCluster(t, cluster.Config{Nodes: 3, Tablets: 4})
	ctx, dest, db := within(t, 5*time.Minute, "the copies"), t.TempDir(), client(t, to.Nodes[1])
	const length = 3000
	fill := fmt.Sprintf("for i = 1, %d do redis.call('RPUSH', KEYS[1], string.rep('x', 1000)) end return 1", length)
	must(t, client(t, from).Eval(ctx, fill, []string{"list"}).Err())
	must(t, client(t, from).FunctionLoad(ctx, "#!lua name=l\nredis.register_function('f', function() return 1 end)").Err())
	expect(ctx, t, from, 0, "1 key", "backup", dest)
	for _, c := range []struct {
		stallsAt string
		verb     []string
	}{
		{"QUORD.STORE", []string{"restore", dest}},
		{`"name"`, []string{"restore", dest}}, // the record of its progress would keep the restore unfinished
		{"RPUSH", []string{"import", "--from", from.Addr}},
		{"register_function", []string{"import", "--from", from.Addr}},
	} {
		must(t, db.FlushAll(ctx).Err())
		must(t, db.FunctionFlush(ctx).Err())
		s := newStall(t, to.Nodes[0], c.stallsAt)
		expect(ctx, t, nil, 0, "1 key", append(c.verb, "--addr", s.Addr().String())...)
		s.resume(t)
		must(t, db.FCall(ctx, "f", []string{"list"}).Err())
		if n, err := db.LLen(ctx, "list").Result(); n != length {
			t.Errorf("after %s, the list has %d elements, want %d: %v", c.verb[0], n, length, err)
		}
	}
}

// Without an attempt, nothing stops the late first part of a large list, so the tool must not end with 0.
func TestNoToolRepeatsUnansweredWritesWithoutAnAttempt(t *testing.T) {
	t.Parallel()
	from, to := newCluster(t, cluster.Config{Nodes: 1}).Nodes[0], newCluster(t, cluster.Config{Nodes: 1}).Nodes[0]
	ctx, dest := within(t, 5*time.Minute, "the copies"), t.TempDir()
	const fill = "for i = 1, 3000 do redis.call('RPUSH', KEYS[1], string.rep('x', 1000)) end return 1"
	must(t, client(t, from).Eval(ctx, fill, []string{"list"}).Err())
	expect(ctx, t, from, 0, "1 key", "backup", dest)
	const advice = "may still apply these writes"
	binary, err := cluster.Binary()
	must(t, err)
	piped := exec.CommandContext(ctx, binary, "import", "-", "--addr", newStall(t, to, "RPUSH").Addr().String())
	piped.Stdin = strings.NewReader(expect(ctx, t, from, 0, "list", "export", "-"))
	if said, err := piped.CombinedOutput(); err == nil || !strings.Contains(string(said), advice) {
		t.Errorf("an import from a pipe: %v: %s", err, said)
	}
	must(t, client(t, to).FlushAll(ctx).Err())
	must(t, client(t, to).Do(ctx, "ACL", "SETUSER", "default", "-quord.attempt").Err())
	expect(ctx, t, nil, 1, advice, "restore", dest, "--addr", newStall(t, to, "QUORD.STORE").Addr().String())
	expect(ctx, t, to, 0, "", "restore", "--abandon")
	expect(ctx, t, nil, 1, advice, "import", "--from", from.Addr, "--addr", newStall(t, to, "RPUSH").Addr().String())
	must(t, client(t, to).FlushAll(ctx).Err())
	expect(ctx, t, nil, 1, advice, "restore", dest, "--addr", newStall(t, to, "RECORD").Addr().String())

	// Without INFO, the server does not say that it is Quord.
	must(t, client(t, to).Do(ctx, "ACL", "SETUSER", "default", "-info").Err())
	must(t, client(t, to).FlushAll(ctx).Err())
	expect(ctx, t, nil, 1, advice, "import", "--from", from.Addr, "--addr", newStall(t, to, "RPUSH").Addr().String())
	expect(ctx, t, to, 0, "1 key", "import", "--from", from.Addr)
	if n, err := client(t, to).LLen(ctx, "list").Result(); n != 3000 {
		t.Errorf("after an import without a failure, the list has %d elements: %v", n, err)
	}
}
