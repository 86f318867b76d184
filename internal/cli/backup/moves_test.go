package backup

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/resp"
)

// movingCluster serves one connection. Its move ends when it has answered three statuses, unless it has a problem. Until then it refuses
// all writes.
func movingCluster(l net.Listener, problem, code string) {
	conn, err := l.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	commands := resp.NewReplyReader(conn, 1<<20)
	for left := 3; ; {
		command, err := commands.Read()
		if err != nil {
			return
		}
		reply := []byte("+OK\r\n")
		switch text := string(command.Elems[0].Text); {
		case strings.Contains(text, "QUORD.STATUS") && left > 0:
			reply = resp.AppendBulk([]byte("%1\r\n+move\r\n%3\r\n+keys\r\n:9\r\n+moved\r\n:4\r\n+problem\r\n"), problem)
			if problem == "" {
				left--
			}
		case strings.Contains(text, "QUORD.STATUS"), strings.Contains(text, "QUORD.RING"):
			reply = []byte("%0\r\n")
		case strings.Contains(text, "QUORD.") && left > 0:
			reply = []byte("-" + code + " the keys move\r\n")
		}
		if _, err := conn.Write(reply); err != nil {
			return
		}
	}
}

// A move outlasts the patience of a restore, which waits and says so. It does not wait for a move that cannot end.
func TestARestoreWaitsForAMove(t *testing.T) {
	steps := map[string]func(context.Context, *restoring) error{
		"a key": func(ctx context.Context, r *restoring) error {
			s := storer{restoring: r, meter: r.meter("restoring", 0, 1), batch: []write{{command: []any{"QUORD.STORE"}, head: parts.Head{Last: true}}}}
			return s.flush(ctx)
		},
		"a keyspace": func(ctx context.Context, r *restoring) error {
			k := Keyspace{}
			k.Prefix, k.Together = "job:", true
			return r.keepTogether(ctx, []Keyspace{k})
		},
	}
	steps["a key beside others"] = steps["a key"]
	for name, step := range steps {
		code := "TRYAGAIN"
		if name == "a key beside others" {
			code = "UNCERTAIN"
		}
		for _, problem := range []string{"", "a key is too large"} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			var server sync.WaitGroup
			server.Go(func() { movingCluster(l, problem, code) })
			c, err := target.Connect(t.Context(), client.Login{Addr: l.Addr().String()})
			if err != nil {
				t.Fatal(err)
			}
			_ = l.Close() // it has its connection
			c.Patience = 0
			var log strings.Builder
			r := &restoring{cluster: c, RestoreOptions: RestoreOptions{Progress: Progress{Log: &log, Show: func(string) {}}}}
			err = step(t.Context(), r)
			if waits := problem == ""; (err == nil) != waits || (strings.Count(log.String(), "the restore waits") == 1) != waits {
				t.Errorf("%s, with the problem %q: %v, after %q", name, problem, err, log.String())
			}
			c.Close()
			server.Wait()
		}
	}
}
