package differential

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
)

// In these tests another Redis plays the cluster.

const testLibrary = "#!lua name=greetings\nredis.register_function('hello', function() return 'hi' end)"

// withBothServers runs a test with Redis and with Valkey.
func withBothServers(t *testing.T, test func(t *testing.T, program string)) {
	t.Parallel()
	t.Run("redis", func(t *testing.T) { t.Parallel(); test(t, "redis-server") })
	t.Run("valkey", func(t *testing.T) { t.Parallel(); test(t, newTestValkey(t).cmd.Path) })
}

// All masters of a Redis Cluster are copied, also the keys of a slot that is half moved. Following outlasts a slot that
// moves, and the failure of the master that the user has named.
func TestImportFromARedisCluster(t *testing.T) {
	withBothServers(t, func(t *testing.T, program string) {
		c, to := startRedisCluster(t, program), newTestRedis(t)
		first := c.masters[0]
		for i := range 900 {
			c.set(t, fmt.Sprint("k", i))
		}
		for _, key := range []string{"{a}1", "{a}2", "{d}1"} { // of the last master
			c.set(t, key)
		}
		do(t, c.owner("{a}").Redis, "EVAL", "for i = 1, 2500 do redis.call('SADD', KEYS[1], 'm' .. i) end", "1", "{a}set")
		c.beginMove(t, c.masters[1], "{a}1", "{a}set")
		do(t, c.masters[2].Redis, "FUNCTION", "LOAD", testLibrary)

		verb(t, 0, "imported 904 keys and 1 library", "import", "--from", "redis://"+first.addr, "--addr", addrOf(to))
		wantKeys(t, to, "*", 904)
		untilReply(t, to, "SCARD {a}set", ":2500\r")
		untilReply(t, to, "FCALL hello 0", "hi")
		if n := strings.Count(verb(t, 0, "", "scan", "--addr", first.addr), "\n"); n != 904 {
			t.Errorf("scan prints %d keys, want 904", n)
		}

		run := startFollowing(t, first.addr, addrOf(to))
		c.move(t, c.masters[1], "{d}1")
		c.set(t, "{d}2")
		untilReply(t, to, "EXISTS {d}1 {d}2", ":2")
		c.replace(t, 0)
		for i := range 30 {
			c.set(t, fmt.Sprint("later", i))
		}
		untilReply(t, to, "KEYS later*", "*30\r")
		run.interrupt(t, 0, "imported 935 keys")

		// The way back: the keys go to their masters.
		file := filepath.Join(t.TempDir(), "keys")
		verb(t, 0, "exported 935 keys", "export", file, "--addr", c.masters[1].addr)
		verb(t, 0, "deleted 935 keys", "del", "--match", "*", "--addr", c.masters[1].addr)
		verb(t, 0, "imported 935 keys", "import", file, "--addr", c.masters[1].addr)
		verb(t, 0, "would have imported 0 keys", "import", "--from", c.masters[1].addr, "--addr", addrOf(to), "--dry-run")

		c.masters[2].kill()
		verb(t, 1, "cannot reach "+c.masters[2].addr, "import", "--replace", "--from", c.masters[1].addr, "--addr", addrOf(to))
	})
}

// A key that moves to a master which is scanned already is listed all the same.
func TestAScanFindsASlotThatMoves(t *testing.T) {
	t.Parallel()
	c := startRedisCluster(t, "redis-server")
	keys := []string{"b", "c", "a"} // one for each master
	for _, key := range keys {
		c.set(t, key)
	}
	d := deployment.New(client.Login{Addr: c.masters[0].addr, Protocol: 2})
	defer d.Close()
	var got []string
	moved := false
	err := d.Scan(t.Context(), 0, nil, func(names []string) error {
		if got = append(got, names...); len(got) > 0 && !moved {
			moved = true
			c.move(t, c.owner(got[0]), keys[(slices.Index(keys, got[0])+1)%3])
		}
		return nil
	})
	slices.Sort(got)
	if err != nil || !slices.Equal(slices.Compact(got), []string{"a", "b", "c"}) {
		t.Errorf("the scan lists %q, %v", got, err)
	}
}

// A Sentinel stands for its master, also after a failover. The password is that of the master.
func TestImportFromASentinel(t *testing.T) {
	withBothServers(t, func(t *testing.T, program string) {
		master, to := startProcess(t, program, "repl-diskless-sync-delay 0"), newTestRedis(t)
		replica := startProcess(t, program, "replicaof 127.0.0.1 "+master.port)
		fill(t, master.Redis, 100)
		untilReply(t, replica.Redis, "DBSIZE", ":100")
		sentinel := startProcess(t, program, "sentinel monitor main 127.0.0.1 "+master.port+" 1", "--sentinel")
		verb(t, 0, "imported 100 keys", "import", "--from", "redis://"+sentinel.addr, "--addr", addrOf(to))

		run := startFollowing(t, sentinel.addr, addrOf(to))
		untilReply(t, sentinel.Redis, "SENTINEL FAILOVER main", "+OK")
		untilReply(t, sentinel.Redis, "SENTINEL GET-MASTER-ADDR-BY-NAME main", replica.port)
		must(t, dialNode(t, replica.addr), "SET later 1")
		untilReply(t, to, "EXISTS later", ":1")
		run.interrupt(t, 0, "imported 101 keys")

		other := startProcess(t, program, "")
		must(t, other.Redis, "SELECT 3")
		fill(t, other.Redis, 7)
		must(t, other.Redis, "CONFIG SET requirepass secret")
		must(t, sentinel.Redis, "SENTINEL MONITOR other 127.0.0.1 %s 1", other.port)
		verb(t, 1, "the masters main, other: name one", "import", "--replace", "--from", "redis://"+sentinel.addr, "--addr", addrOf(to))
		verb(t, 0, "imported 7 keys", "import", "--from", "redis://:secret@"+sentinel.addr+"/3?master_name=other", "--addr", addrOf(to))
	})
}

// A replica that has missed most writes may become the master. The cluster may have their only copies then.
func TestFollowingStopsAtAMasterWithFewKeys(t *testing.T) {
	t.Parallel()
	master, other, to := startProcess(t, "redis-server", ""), startProcess(t, "redis-server", ""), newTestRedis(t)
	fill(t, master.Redis, 100)
	fill(t, other.Redis, 1)
	sentinel := startProcess(t, "redis-server", "sentinel monitor main 127.0.0.1 "+master.port+" 1", "--sentinel")
	run := startFollowing(t, sentinel.addr, addrOf(to))
	if err := run.cmd.Process.Signal(syscall.SIGSTOP); err != nil { // the import never sees a Sentinel without a master
		t.Fatal(err)
	}
	must(t, sentinel.Redis, "SENTINEL REMOVE main")
	must(t, sentinel.Redis, "SENTINEL MONITOR main 127.0.0.1 %s 1", other.port)
	if err := run.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	run.wait(t, 1, "has 1 of its 100 keys")
	untilReply(t, to, "DBSIZE", ":100")
}

// A replica is a source only while it has the keys of its master.
func TestImportFromAReplica(t *testing.T) {
	t.Parallel()
	master, to := startProcess(t, "redis-server", "repl-diskless-sync-delay 0"), newTestRedis(t)
	fill(t, master.Redis, 100)
	replica := startProcess(t, "redis-server", "replicaof 127.0.0.1 "+master.port)
	untilReply(t, replica.Redis, "INFO replication", "master_link_status:up")
	verb(t, 0, "imported 100 keys", "import", "--from", "redis://"+replica.addr, "--addr", addrOf(to))
	master.kill()
	untilReply(t, replica.Redis, "INFO replication", "master_link_status:down")
	reason := "link to its master " + master.addr + " is down"
	verb(t, 1, reason, "import", "--replace", "--from", "redis://"+replica.addr, "--addr", addrOf(to))
	verb(t, 1, reason, "export", "-", "--addr", replica.addr)
}

// An import waits for a source that runs a long script, or that loads its data.
func TestImportWaitsForItsSource(t *testing.T) {
	t.Parallel()
	from, to := startProcess(t, "redis-server", "busy-reply-threshold 10\nloading-process-events-interval-bytes 1024"), newTestRedis(t)
	fill(t, from.Redis, 5000)
	if _, err := fmt.Fprint(dialNode(t, from.addr).conn, "EVAL 'while true do end' 0\r\n"); err != nil {
		t.Fatal(err)
	}
	untilReply(t, from.Redis, "PING", "-BUSY")
	run := startVerb(t, "BUSY", "import", "--from", "redis://"+from.addr, "--addr", addrOf(to))
	must(t, from.Redis, "SCRIPT KILL")
	run.wait(t, 0, "imported 5000 keys")

	must(t, from.Redis, "SAVE")
	from.kill()
	from.command = append(from.command, "--key-load-delay", "5000")
	from.start(t)
	must(t, to, "FLUSHALL")
	run = startVerb(t, "LOADING", "import", "--from", "redis://"+from.addr, "--addr", addrOf(to))
	must(t, from.Redis, "CONFIG SET key-load-delay 0")
	run.wait(t, 0, "imported 5000 keys")
}

// Following goes on after a restart of the source, and after somebody has switched the notifications off. It deletes
// nothing if the source has lost its keys.
func TestFollowingASourceThatRestarts(t *testing.T) {
	t.Parallel()
	from, to := startProcess(t, "redis-server", ""), newTestRedis(t)
	fill(t, from.Redis, 100)
	must(t, from.Redis, "SAVE")
	run := startFollowing(t, from.addr, addrOf(to))
	from.kill()
	from.start(t)
	untilReply(t, from.Redis, "SET first 1", "+OK")
	untilReply(t, to, "EXISTS first", ":1")
	must(t, from.Redis, "CONFIG SET notify-keyspace-events Kg")
	must(t, from.Redis, "SET second 1")
	untilReply(t, to, "EXISTS second", ":1")
	stop := keepWriting(t, from.addr)
	run.interrupt(t, 1, "has changed during the last comparison")
	stop()
	untilReply(t, from.Redis, "CONFIG GET notify-keyspace-events", "\ngK\r")

	run = startFollowing(t, from.addr, addrOf(to))
	from.kill()
	from.command = append(from.command, "--dbfilename", "lost.rdb")
	from.start(t)
	must(t, from.Redis, "SET third 1")
	run.wait(t, 1, "has restarted with")
	wantKeys(t, to, "k*", 100)
}

// Without notifications, following compares the keys again and again, and still notices a program that writes at the end.
func TestFollowingASourceThatRefusesCONFIG(t *testing.T) {
	t.Parallel()
	from, to := startProcess(t, "redis-server", `rename-command CONFIG ""`), newTestRedis(t)
	fill(t, from.Redis, 100)
	run := startFollowing(t, from.addr, addrOf(to))
	must(t, from.Redis, "SET later 1")
	untilReply(t, to, "EXISTS later", ":1")
	run.interrupt(t, 0, "imported 101 keys")

	run = startFollowing(t, from.addr, addrOf(to))
	defer keepWriting(t, from.addr)()
	run.interrupt(t, 1, "has changed during the last comparison")
}

// Redis sends no notification when a consumer takes a job. If the import missed it, the job would run again.
func TestFollowingNoticesAConsumerAtTheEnd(t *testing.T) {
	t.Parallel()
	from, to := startProcess(t, "redis-server", ""), newTestRedis(t)
	do(t, from.Redis, "EVAL", "for i = 1, 5000 do redis.call('xadd', 'jobs', '*', 'n', i) end", "0")
	must(t, from.Redis, "XGROUP CREATE jobs workers 0")
	must(t, from.Redis, "XGROUP CREATECONSUMER jobs workers one")
	run := startFollowing(t, from.addr, addrOf(to))
	defer keepSending(t, from.addr, "XREADGROUP GROUP workers one COUNT 1 NOACK STREAMS jobs >")()
	run.interrupt(t, 1, "has changed during the last comparison")
}

// keepWriting increments a counter until stop is called.
func keepWriting(t *testing.T, addr string) (stop func()) {
	return keepSending(t, addr, "INCR counter")
}

// keepSending repeats a command until stop is called.
func keepSending(t *testing.T, addr, write string) (stop func()) {
	r, quit, done := dialNode(t, addr), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-quit:
				return
			default:
			}
			for _, command := range []string{write, "BLPOP nothing 0.01"} { // the latter saves processor time
				if _, err := r.Do(bytes.Fields([]byte(command))); err != nil {
					t.Error(err)
					return
				}
			}
		}
	}()
	return func() { close(quit); <-done }
}

// A repeated import replaces and deletes the libraries that it has copied, and leaves others alone. It fails if it may
// not read them.
func TestImportOfFunctions(t *testing.T) {
	t.Parallel()
	from, to := newTestRedis(t), newTestRedis(t)
	fill(t, from, 1)
	do(t, from, "FUNCTION", "LOAD", testLibrary)
	do(t, to, "FUNCTION", "LOAD", strings.NewReplacer("greetings", "own", "hello", "mine").Replace(testLibrary))
	again := []string{"import", "--replace", "--from", addrOf(from), "--addr", addrOf(to)}
	verb(t, 0, "imported 1 key and 1 library of functions\n", again...)
	verb(t, 0, "imported 0 keys; ", again...)
	must(t, from, "FUNCTION FLUSH")
	do(t, from, "FUNCTION", "LOAD", strings.NewReplacer("greetings", "renamed", "'hi'", "'ho'").Replace(testLibrary))
	verb(t, 0, "1 library", again...)
	untilReply(t, to, "FCALL hello 0", "ho")
	untilReply(t, to, "FCALL mine 0", "hi")
	do(t, from, "FUNCTION", "LOAD", strings.NewReplacer("hello", "mine").Replace(testLibrary))
	verb(t, 1, `the library "greetings" cannot be copied`, again...)
	must(t, from, "ACL SETUSER default -function")
	verb(t, 1, "--no-functions leaves them out", again...)
	verb(t, 0, "imported 0 keys", append(again, "--no-functions")...)
}
