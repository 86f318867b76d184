package differential

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/test/cluster"
)

// The keys of a running Redis move to a cluster, from there to a file, and back to another Redis: keys of all types, in several
// databases, with expiries, and collections that are copied in parts. Nothing is lost or changed.
func TestKeysMoveFromRedisAndBack(t *testing.T) {
	short.Skip(t, short.Program)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 3, Tablets: 64})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	from, back := newTestRedis(t), newTestRedis(t)
	for _, group := range gen.Collections() {
		s := gen.New(gen.Config{Seed: *seed, UpTo: gen.Redis70, Keys: 20, Tag: group, Group: group, Now: time.Now().UnixMilli(), MaxValue: 10_000})
		for range 200 {
			args := s.Next()
			if name := strings.ToLower(string(args[0])); !strings.HasPrefix(name, "flush") && name != "swapdb" && name != "select" {
				do(t, from, words(args)...)
			}
		}
	}
	members, pairs := []string{}, []string{}
	for i := range 2500 {
		members, pairs = append(members, fmt.Sprint(i)), append(pairs, fmt.Sprint(i), fmt.Sprint(i))
	}
	do(t, from, append([]string{"RPUSH", "long list"}, members...)...)
	do(t, from, append([]string{"SADD", "long set"}, members...)...)
	do(t, from, append([]string{"HSET", "long hash", "binary", "\xff"}, pairs...)...)
	do(t, from, append([]string{"ZADD", "long sorted set"}, pairs...)...)
	do(t, from, "PEXPIRE", "long list", "10000000")
	do(t, from, "SELECT", "3")
	do(t, from, "SET", "greeting", "hello", "EX", "5000")

	do(t, from, "SELECT", "5") // a stream that is too large for RESTORE
	entry := strings.Repeat("x", 1<<20)
	for i := range 36 {
		do(t, from, "XADD", "events", fmt.Sprintf("%d-1", i+1), "f", entry)
	}
	do(t, from, "XGROUP", "CREATE", "events", "g", "5-1", "ENTRIESREAD", "5")
	do(t, from, "XGROUP", "CREATECONSUMER", "events", "g", "idle")
	do(t, from, "XREADGROUP", "GROUP", "g", "busy", "COUNT", "3", "STREAMS", "events", ">")
	do(t, from, "XDEL", "events", "36-1")

	quord := func(n *cluster.Node, args ...string) {
		t.Helper()
		out, errs, code, err := c.Quord(ctx, n, args...)
		if err != nil || code != 0 {
			t.Fatalf("quord %v: %v, exit code %d: %s%s", args, err, code, out, errs)
		}
	}
	quord(c.Nodes[0], "import", "--from", "redis://"+from.conn.RemoteAddr().String())
	sameKeys(t, from, dialNode(t, c.Nodes[1].Addr))

	// A second run writes changed keys, and deletes the keys that Redis has deleted. It leaves the cluster's own keys alone.
	own := dialNode(t, c.Nodes[0].Addr)
	do(t, own, "SET", "own", "1")
	do(t, from, "SELECT", "0")
	do(t, from, "SET", "new", "1")
	do(t, from, "HSET", "long hash", "100", "other")
	do(t, from, "DEL", "long set")
	for _, want := range []struct{ Keys, Deleted int }{{2, 1}, {0, 0}} {
		out, errs, code, err := c.Quord(ctx, c.Nodes[1], "import", "--replace", "--from", "redis://"+from.conn.RemoteAddr().String(), "--json")
		got := want
		if err != nil || code != 0 || json.Unmarshal(out, &got) != nil || got != want {
			t.Errorf("a repeated import: %v, exit code %d: %s%s, want %+v", err, code, out, errs, want)
		}
	}
	if got := string(do(t, own, "DEL", "own")); got != ":1\r\n" {
		t.Errorf("DEL of the cluster's own key answers %q", got)
	}
	sameKeys(t, from, own)

	refusedKeys(ctx, t, c.Nodes[0], from)

	file := filepath.Join(t.TempDir(), "keys.jsonl")
	quord(c.Nodes[2], "export", file)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others may read the file: %v, %v", info, err)
	}
	// The other Redis plays the node.
	out, errs, code, err := cluster.Run(ctx, "import", file, "--addr", back.conn.RemoteAddr().String())
	if err != nil || code != 0 {
		t.Fatalf("import: %v, exit code %d: %s%s", err, code, out, errs)
	}
	sameKeys(t, from, back)
	do(t, from, "SELECT", "5")
	do(t, back, "SELECT", "5")
	for _, command := range []string{"XLEN events", "XINFO GROUPS events", "XPENDING events g", "XRANGE events 35 +"} {
		args := strings.Fields(command)
		if a, b := do(t, from, args...), do(t, back, args...); !bytes.Equal(a, b) {
			t.Errorf("%s\nwant: %s\ngot:  %s", command, shorten(a), shorten(b))
		}
	}
}

// refusedKeys checks that an import lists the keys that the cluster cannot store, and copies all others. It deletes them again.
func refusedKeys(ctx context.Context, t *testing.T, n *cluster.Node, from *Redis) {
	t.Helper()
	own, long := dialNode(t, n.Addr), strings.Repeat("n", 70_000)
	run := func(wantCode, wantRefused int) string {
		t.Helper()
		out, errs, code, err := cluster.Run(ctx, "import", "--replace", "--from", "redis://"+from.conn.RemoteAddr().String(), "--addr", n.Addr, "--json")
		var got struct{ Refused int }
		if err != nil || code != wantCode || json.Unmarshal(out, &got) != nil || got.Refused != wantRefused {
			t.Errorf("import with %d refused keys: %v, exit code %d: %s%s", wantRefused, err, code, out, errs)
		}
		return string(errs)
	}
	do(t, from, "SELECT", "7")
	do(t, own, "SELECT", "7")
	do(t, from, "SET", "large", "small")
	run(0, 0)
	do(t, from, "CONFIG", "SET", "proto-max-bulk-len", "64mb")
	do(t, from, "DEL", "large")
	do(t, from, "RPUSH", "large", strings.Repeat("x", 33<<20))
	do(t, from, "SET", long, "1")
	for i := range 50 {
		do(t, from, "SET", fmt.Sprint("other ", i), "1")
	}
	for range 2 {
		if errs := run(1, 2); !strings.Contains(errs, `"large" in database 7: ERR`) || !strings.Contains(errs, `"nnn`) {
			t.Errorf("the import does not name the refused keys: %s", errs)
		}
		if got := string(do(t, own, "DBSIZE")); got != ":50\r\n" {
			t.Errorf("DBSIZE answers %q", got)
		}
	}
	do(t, from, "FLUSHDB")
	run(0, 0)
}

// sameKeys compares the keys of two servers in the databases of the test.
func sameKeys(t *testing.T, want, got *Redis) {
	t.Helper()
	for _, database := range []string{"0", "3"} {
		do(t, want, "SELECT", database)
		do(t, got, "SELECT", database)
		names := keysOf(t, want)
		if others := keysOf(t, got); !slices.Equal(names, others) {
			missing := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
			more := slices.DeleteFunc(others, func(name string) bool { return slices.Contains(names, name) })
			t.Fatalf("database %s lacks the keys %q, and has %q, which it should not have", database, missing, more)
		}
		if len(names) == 0 {
			t.Errorf("database %s is empty", database)
		}
		for _, name := range names {
			for _, args := range [][][]byte{{[]byte("TYPE"), []byte(name)}, {[]byte("PTTL"), []byte(name)}, {[]byte("DUMP"), []byte(name)}} {
				a, b := do(t, want, words(args)...), do(t, got, words(args)...)
				if !gen.Same(args, a, b) {
					t.Errorf("%s\nwant: %s\ngot:  %s", gen.Format(args), shorten(a), shorten(b))
				}
			}
		}
	}
}

// keysOf returns all keys of the selected database in order.
func keysOf(t *testing.T, r *Redis) (names []string) {
	t.Helper()
	reply := do(t, r, "KEYS", "*")
	_, rest, _ := bytes.Cut(reply, []byte("\r\n"))
	for len(rest) > 0 {
		var n int
		header, after, _ := bytes.Cut(rest, []byte("\r\n"))
		if _, err := fmt.Sscanf(string(header), "$%d", &n); err != nil {
			t.Fatalf("KEYS: %q", header)
		}
		names, rest = append(names, string(after[:n])), after[n+2:]
	}
	slices.Sort(names)
	return names
}
