package e2e

import (
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/test/cluster"
)

// tap is a way to a node that notes the names of the commands, by the fence of their connection.
type tap struct {
	net.Listener
	mu   sync.Mutex
	seen map[string][]string
}

func newTap(t *testing.T, n *cluster.Node) *tap {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	p := &tap{Listener: l, seen: map[string][]string{}}
	go func() {
		for tool, err := l.Accept(); err == nil; tool, err = l.Accept() {
			if node, err := net.Dial("tcp", n.Addr); err == nil {
				go p.relay(tool, node)
			}
		}
	}()
	return p
}

func (p *tap) relay(tool, node net.Conn) {
	defer node.Close()
	go func() {
		defer tool.Close()
		_, _ = io.Copy(tool, node) // ends with the connection
	}()
	mark, attempt := "no mark", "no attempt"
	for commands := resp.NewReplyReader(tool, 1<<20); ; {
		command, err := commands.Read()
		if err != nil {
			return
		}
		switch name := string(command.Elems[0].Text); name {
		case "QUORD.FOLLOW":
			mark = "mark"
		case "QUORD.ATTEMPT":
			attempt = "attempt"
		case "HELLO", "SELECT", "QUORD.RING": // these come again when time has passed
		case "QUORD.BACKUP", "QUORD.USERS", "QUORD.KEYSPACE", "FUNCTION", "ACL", "CONFIG":
			p.note(mark+", "+attempt, name+"|"+string(command.Elems[1].Text))
		default:
			p.note(mark+", "+attempt, name)
		}
		b := resp.AppendArray(nil, len(command.Elems))
		for _, word := range command.Elems {
			b = resp.AppendBulk(b, word.Text)
		}
		_, _ = node.Write(b) // the tool reports a failure
	}
}

func (p *tap) note(fence, name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen[fence] = append(p.seen[fence], name)
}

// take returns a line for each fence, and forgets the commands.
func (p *tap) take() (text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, fence := range slices.Sorted(maps.Keys(p.seen)) {
		text += fmt.Sprintf("  %s: %s\n", fence, strings.Join(slices.Compact(slices.Sorted(slices.Values(p.seen[fence]))), " "))
	}
	clear(p.seen)
	return text
}

// A further command needs a right that the user of a running script may lack. A write that leaves its attempt or its mark may undo a
// newer one.
func TestTheCommandsOfEachCopy(t *testing.T) {
	t.Parallel()
	ctx := within(t, 4*time.Minute, "the copies")
	source, spare := newSite(t), newSite(t, "--request-timeout", "15s") // a retry would add commands
	source.do(ctx, t, "SET a 1", "RPUSH l x", "ACL SETUSER shop on >secret", "QUORD.KEYSPACE SET PREFIX c: MAXMEMORY 1gb", "FT.CREATE i SCHEMA f TAG")
	must(t, source.db.FunctionLoad(ctx, "#!lua name=l\nredis.register_function('f', function() return 1 end)").Err())
	source.archive(ctx, t)
	file := filepath.Join(t.TempDir(), "keys.jsonl")
	expect(ctx, t, source.Node, 0, "", "export", file)
	p, got := newTap(t, spare.Node), ""
	words := strings.NewReplacer("SOURCE", source.dest, "FILE", file, "SERVER", source.Addr)
	args := func(line string) []string {
		return append(strings.Fields(words.Replace(line)), "--addr", p.Addr().String())
	}
	for _, c := range []struct{ line, then string }{
		{line: "restore SOURCE --users"},
		{line: "import FILE"},
		{line: "import --from SERVER"},
		{line: "restore SOURCE --follow --users --keyspaces"},
		{"standby follow SOURCE --users --keyspaces", "standby promote"},
		{"standby follow SOURCE --discard-writes", "standby promote SOURCE"},
		{"standby follow SOURCE --discard-writes=2", "standby promote --force"},
	} {
		spare.do(ctx, t, "FLUSHALL", "FUNCTION FLUSH", "ACL DELUSER shop")
		f := startCommand(ctx, t, nil, args(c.line)...)
		if strings.Contains(c.line, "follow") {
			f.await(ctx, "changes are followed", 1)
		}
		switch {
		case c.then == "standby promote":
			expect(ctx, t, nil, 0, "is promoted", args(c.then)...)
			c.line, c.then = c.line+", with its promotion", ""
		case strings.Contains(c.line, "follow"):
			must(t, f.Process.Signal(os.Interrupt))
		}
		must(t, f.Wait())
		got += c.line + "\n" + p.take()
		if c.then != "" {
			expect(ctx, t, nil, 0, "is promoted", args(c.then)...)
			got += c.then + "\n" + p.take()
		}
	}
	const recorded = "testdata/copy_commands.txt"
	if want, err := os.ReadFile(recorded); got != string(want) {
		t.Errorf("the commands differ from %s (%v):\n%s", recorded, err, got)
	}
}
