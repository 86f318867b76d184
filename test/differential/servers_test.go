package differential

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/test/child"
	"github.com/quorddb/quord/test/cluster"
)

// process is a server with a configuration file, which a test can kill and start again.
type process struct {
	*Redis
	addr, port string
	command    []string
}

// startProcess starts a server with the lines of a configuration, and more arguments.
func startProcess(t *testing.T, program, config string, args ...string) *process {
	t.Helper()
	short.Skip(t, short.Program)
	port, err := freeport.Take(nil, 10000) // for the bus of a Redis Cluster
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "conf")
	config = fmt.Sprintf("port %d\nbind 127.0.0.1\ndir %s\n%s\n", port, dir, config)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	p := &process{addr: fmt.Sprint("127.0.0.1:", port), port: strconv.Itoa(port), command: append([]string{program, file}, args...)}
	p.start(t)
	return p
}

func (p *process) start(t *testing.T) {
	t.Helper()
	cmd := exec.Command(p.command[0], p.command[1:]...)
	cmd.SysProcAttr = child.Attr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup((&Redis{cmd: cmd}).Close)
	eventually(t, "a server at "+p.addr, func() bool {
		c, err := net.Dial("tcp", p.addr)
		return err == nil && c.Close() == nil
	})
	p.Redis = dialNode(t, p.addr)
	p.cmd = cmd
}

func (p *process) kill() { (&Redis{cmd: p.cmd}).Close() }

// say sends a command whose words have spaces between them, and returns its reply.
func say(t *testing.T, r *Redis, format string, args ...any) string {
	t.Helper()
	return string(do(t, r, strings.Fields(fmt.Sprintf(format, args...))...))
}

// must is like say, but fails the test if the reply is an error.
func must(t *testing.T, r *Redis, format string, args ...any) string {
	t.Helper()
	reply := say(t, r, format, args...)
	if reply[0] == '-' {
		t.Fatalf("%s: %s", fmt.Sprintf(format, args...), reply)
	}
	return reply
}

// untilReply waits until the reply to a command contains a text.
func untilReply(t *testing.T, r *Redis, command, text string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%q in the reply to %s", text, command), func() bool { return strings.Contains(say(t, r, "%s", command), text) })
}

func eventually(t *testing.T, what string, met func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !met(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited too long for %s", what)
		}
	}
}

// fill stores the keys k0 to k(n-1).
func fill(t *testing.T, r *Redis, n int) {
	t.Helper()
	mset := []string{"MSET"}
	for i := range n {
		mset = append(mset, fmt.Sprint("k", i), "v")
	}
	do(t, r, mset...)
}

func wantKeys(t *testing.T, r *Redis, pattern string, want int) {
	t.Helper()
	if reply := must(t, r, "KEYS %s", pattern); !strings.HasPrefix(reply, fmt.Sprintf("*%d\r\n", want)) {
		t.Errorf("KEYS %s answers %.20q, want %d keys", pattern, reply, want)
	}
}

func addrOf(r *Redis) string { return r.conn.RemoteAddr().String() }

// verb runs quord, and checks its exit code and that its output contains a text. It returns the standard output.
func verb(t *testing.T, wantCode int, text string, args ...string) string {
	t.Helper()
	out, errs, code, err := cluster.Run(t.Context(), args...)
	if err != nil || code != wantCode || !strings.Contains(string(out)+string(errs), text) {
		t.Fatalf("quord %q: %v, exit code %d: %.500s%s\nwant exit code %d and %q", args, err, code, out, errs, wantCode, text)
	}
	return string(out)
}

// running is a quord that runs while the test goes on.
type running struct {
	cmd *exec.Cmd

	mu   sync.Mutex
	said bytes.Buffer // guarded by mu
}

func (r *running) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.said.Write(b)
}

func (r *running) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.said.String()
}

// startVerb starts quord, and returns when it has printed a text.
func startVerb(t *testing.T, text string, args ...string) *running {
	t.Helper()
	binary, err := cluster.Binary()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	r := &running{cmd: exec.CommandContext(ctx, binary, args...)}
	r.cmd.Stdout, r.cmd.Stderr = r, r
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		t.Logf("quord %q said:\n%s", args, r)
	})
	eventually(t, text, func() bool { return strings.Contains(r.String(), text) })
	return r
}

func startFollowing(t *testing.T, from, to string) *running {
	t.Helper()
	return startVerb(t, "the changes are followed", "import", "--from", "redis://"+from, "--addr", to, "--follow", "--replace")
}

// wait waits for the end, and checks the exit code and that the output contains a text.
func (r *running) wait(t *testing.T, wantCode int, text string) {
	t.Helper()
	err := r.cmd.Wait()
	if r.cmd.ProcessState.ExitCode() != wantCode || !strings.Contains(r.String(), text) {
		t.Fatalf("%v, want exit code %d and %q", err, wantCode, text)
	}
}

// interrupt presses Ctrl-C, and then waits.
func (r *running) interrupt(t *testing.T, wantCode int, text string) {
	t.Helper()
	if err := r.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	r.wait(t, wantCode, text)
}

// redisCluster is a Redis Cluster whose masters have about the same number of slots at first.
type redisCluster struct {
	masters []*process
	moved   map[int]*process // the owners of the slots that have moved
}

const clusterConfig = "cluster-enabled yes\nsave \"\"\nrepl-diskless-sync-delay 0"

func startRedisCluster(t *testing.T, program string) *redisCluster {
	t.Helper()
	c := &redisCluster{moved: map[int]*process{}}
	for i := range 3 {
		m := startProcess(t, program, clusterConfig)
		must(t, m.Redis, "CLUSTER SET-CONFIG-EPOCH %d", i+1)
		must(t, m.Redis, "CLUSTER ADDSLOTSRANGE %d %d", i*5462, min((i+1)*5462, slot.Count)-1)
		for _, other := range c.masters {
			must(t, m.Redis, "CLUSTER MEET 127.0.0.1 %s", other.port)
		}
		c.masters = append(c.masters, m)
	}
	for _, m := range c.masters {
		untilReply(t, m.Redis, "CLUSTER INFO", "cluster_state:ok")
	}
	return c
}

func slotOf(key string) int { return int(slot.Of([]byte(key))) }

func (c *redisCluster) owner(key string) *process {
	if m := c.moved[slotOf(key)]; m != nil {
		return m
	}
	return c.masters[slotOf(key)/5462]
}

func (c *redisCluster) set(t *testing.T, key string) {
	t.Helper()
	must(t, c.owner(key).Redis, "SET %s v", key)
}

func (p *process) id(t *testing.T) string { return strings.Fields(must(t, p.Redis, "CLUSTER MYID"))[1] }

// beginMove opens the slot of some keys for a migration, and moves these keys.
func (c *redisCluster) beginMove(t *testing.T, to *process, keys ...string) {
	t.Helper()
	from, s := c.owner(keys[0]), slotOf(keys[0])
	must(t, to.Redis, "CLUSTER SETSLOT %d IMPORTING %s", s, from.id(t))
	must(t, from.Redis, "CLUSTER SETSLOT %d MIGRATING %s", s, to.id(t))
	for _, key := range keys {
		must(t, from.Redis, "MIGRATE 127.0.0.1 %s %s 0 30000", to.port, key)
	}
}

// move moves a slot, which has only these keys.
func (c *redisCluster) move(t *testing.T, to *process, keys ...string) {
	t.Helper()
	c.beginMove(t, to, keys...)
	for _, m := range []*process{to, c.owner(keys[0])} {
		must(t, m.Redis, "CLUSTER SETSLOT %d NODE %s", slotOf(keys[0]), to.id(t))
	}
	c.moved[slotOf(keys[0])] = to
}

// replace makes a new node the replica of a master, kills the master, and promotes the replica.
func (c *redisCluster) replace(t *testing.T, i int) {
	t.Helper()
	old := c.masters[i]
	replica := startProcess(t, old.command[0], clusterConfig)
	for _, m := range c.masters {
		must(t, replica.Redis, "CLUSTER MEET 127.0.0.1 %s", m.port)
	}
	untilReply(t, replica.Redis, "CLUSTER INFO", "cluster_state:ok")
	must(t, replica.Redis, "CLUSTER REPLICATE %s", old.id(t))
	untilReply(t, replica.Redis, "INFO replication", "master_link_status:up")
	for _, m := range c.masters {
		untilReply(t, m.Redis, "CLUSTER NODES", replica.id(t))
	}
	old.kill()
	must(t, replica.Redis, "CLUSTER FAILOVER TAKEOVER")
	untilReply(t, replica.Redis, "CLUSTER INFO", "cluster_state:ok")
	c.masters[i] = replica
}
