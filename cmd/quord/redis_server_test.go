package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	shorttest "github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/resp"
)

// fixture runs real nodes in a directory. TestMain gives the binary the names redis-server, redis-cli and real-quord.
type fixture struct {
	*testing.T
	dir  string
	vars *strings.Replacer
	log  string   // of the latest start
	env  []string // further variables
}

// redisServer is the command line of a node on loopback.
const redisServer = "redis-server --bind 127.0.0.1 --port $PORT "

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	f := &fixture{T: t}
	port, err := freeport.Take(nil, 1)
	f.must(err)
	f.dir, err = os.MkdirTemp("", "") // short enough for a Unix socket
	f.must(err)
	t.Cleanup(func() { f.must(os.RemoveAll(f.dir)) })
	f.vars = strings.NewReplacer("$PORT", strconv.Itoa(port), "$PEER", fmt.Sprint("127.0.0.1:", port+1))
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) write(name, text string) {
	path := filepath.Join(f.dir, name)
	f.must(os.MkdirAll(filepath.Dir(path), 0o700))
	f.must(os.WriteFile(path, []byte(f.vars.Replace(text)), 0o600))
}

// read returns the content of a file, or "" if there is none.
func (f *fixture) read(name string) string {
	b, _ := os.ReadFile(filepath.Join(f.dir, name))
	return string(b)
}

func (f *fixture) command(line string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(f.Context(), 5*time.Minute)
	f.Cleanup(cancel)
	words := strings.Fields(f.vars.Replace(line))
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir, cmd.Env = f.dir, append([]string{"QUORD_MEMORY=64MiB", "TMPDIR=" + f.dir, "GORACE=atexit_sleep_ms=0"}, f.env...)
	cmd.SysProcAttr = childAttr()
	return cmd
}

// run checks the exit code of a command, and a part of its output.
func (f *fixture) run(line string, code int, want string) {
	f.Helper()
	cmd := f.command(line)
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
		f.Fatalf("%s: %v, want %d and %q:\n%s", line, cmd.ProcessState, code, want, out)
	}
}

func (f *fixture) await(what string, met func() bool) {
	f.Helper()
	for end := time.Now().Add(2 * time.Minute); !met(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			f.Fatalf("waited too long for %s:\n%s", what, f.read(f.log))
		}
	}
}

// startUntil starts a command, and waits for a text in its output.
func (f *fixture) startUntil(line, text string) *exec.Cmd {
	f.Helper()
	log, err := os.CreateTemp(f.dir, "log")
	f.must(err)
	defer log.Close()
	cmd := f.command(line)
	cmd.Stdout, cmd.Stderr, f.log = log, log, filepath.Base(log.Name())
	f.must(cmd.Start())
	f.Cleanup(func() { f.kill(cmd) })
	f.await(text, func() bool { return strings.Contains(f.read(f.log), text) })
	return cmd
}

func (f *fixture) start(line string) *exec.Cmd {
	f.Helper()
	return f.startUntil(line, "* Ready to accept connections")
}

func (f *fixture) kill(cmd *exec.Cmd) {
	_, _ = cmd.Process.Kill(), cmd.Wait() // it may have ended
}

func (f *fixture) stop(cmd *exec.Cmd) {
	f.Helper()
	f.must(cmd.Process.Signal(syscall.SIGTERM))
	f.must(cmd.Wait())
}

// want connects as soon as that is possible, sends commands with "; " between them, and checks the start of the last reply.
func (f *fixture) want(reply, commands string) {
	f.Helper()
	var conn *client.Connection
	l := client.Login{Addr: f.vars.Replace("127.0.0.1:$PORT"), Protocol: 2}
	f.await("the port", func() bool { conn, _ = l.Connect(f.Context()); return conn != nil })
	defer conn.Close()
	_, err := fmt.Fprintln(conn, strings.ReplaceAll(commands, "; ", "\n"))
	f.must(err)
	var last any
	for range strings.SplitSeq(commands, "; ") {
		last, err = conn.Receive(time.Minute)
		f.must(err)
	}
	if !strings.HasPrefix(fmt.Sprint(last), reply) {
		f.Errorf("%s: got %v, want %s", commands, last, reply)
	}
}

// wantPorts checks the number of TCP sockets at which a process listens. Only Linux tells.
func (f *fixture) wantPorts(cmd *exec.Cmd, want int) {
	f.Helper()
	if runtime.GOOS != "linux" {
		return
	}
	own, listening := map[string]bool{}, map[string]bool{}
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", cmd.Process.Pid))
	for _, file := range files {
		target, _ := os.Readlink(file)
		own[target] = true
	}
	v4, _ := os.ReadFile("/proc/net/tcp")
	v6, _ := os.ReadFile("/proc/net/tcp6")
	for line := range strings.Lines(string(v4) + string(v6)) {
		if fields := strings.Fields(line); fields[3] == "0A" && own["socket:["+fields[9]+"]"] {
			listening[fields[1]] = true
		}
	}
	if len(listening) != want {
		f.Errorf("the node listens at %v, want %d ports", listening, want)
	}
}

func appendOnlyFile(commands ...string) string {
	var b []byte
	for _, c := range commands {
		b = resp.AppendCommand(b, strings.Fields(c)...)
	}
	return string(b)
}

// A password or a user that the operator has removed must not let in even the first client.
func TestRedisSettingsApplyAtEveryStart(t *testing.T) {
	f := newFixture(t)
	f.write("redis.conf", "bind 127.0.0.1 -192.0.2.1\nport $PORT\nrequirepass old\nuser app on >secret ~* +get\nmaxmemory 1gb\nhz 20\nsave 60 1\n")
	n := f.start("real-quord redis.conf --notify-keyspace-events Ex --appendonly yes --loglevel warning")
	f.wantPorts(n, 1)
	if log := f.read(f.log); !strings.Contains(log, "settings=hz\n") {
		t.Errorf("the log does not name the settings without a meaning:\n%s", log)
	}
	f.want("[maxmemory 1073741824 notify-keyspace-events xE]", "AUTH old; SET k v; CONFIG GET maxmemory notify*")
	f.want("v", "AUTH app secret; GET k")
	f.run("redis-cli -h 127.0.0.1 -p $PORT -a old ping", 0, "PONG")
	f.run("redis-cli -p $PORT ping", 0, "NOAUTH")
	f.run("redis-cli -e -p $PORT -a wrong ping", 1, "NOAUTH")
	f.kill(n)
	f.run("redis-cli -p $PORT ping", 1, "refused")

	f.write("users.acl", "user other on >secret ~* +get\n")
	n = f.startUntil(redisServer+"--requirepass new --aclfile users.acl", "")
	f.want("WRONGPASS", "AUTH old")
	f.want("WRONGPASS", "AUTH app secret")
	f.want("v", "AUTH other secret; GET k")
	f.want("[maxmemory 0 notify-keyspace-events ]", "AUTH new; CONFIG GET maxmemory notify*")
	f.run("redis-cli -p $PORT -a new shutdown nosave", 0, "")
	f.must(n.Wait())

	f.start(redisServer)
	f.want("[default]", "ACL USERS")
}

// A user who cannot widen its rights in Redis cannot do so with the commands of Quord.
func TestRedisUsersCannotWidenTheirRights(t *testing.T) {
	f := newFixture(t)
	const rules = " on >p ~app:* +@all -acl -config -flushall -sync -psync"
	f.write("redis.conf", "bind 127.0.0.1\nport $PORT\nuser app"+rules)
	f.start("redis-server redis.conf")
	f.want("OK", "ACL SETUSER later"+rules)
	for _, login := range []string{"AUTH app p; ", "AUTH later p; "} {
		f.want("OK", login+"SET app:1 v")
		f.want("NOPERM", login+`QUORD.USERS LOAD "user wide on nopass ~* +@all"`)
	}
	f.want("user app ", "QUORD.USERS DUMP")
}

// Clients see all data of Redis or none, and their writes are never replaced by it.
func TestRedisDataIsImportedOnce(t *testing.T) {
	f := newFixture(t)
	f.env = []string{"QUORD_AUTO_SAVE=false"}
	const line, part = redisServer + "--appendonly yes ", "appendonlydir/appendonly.aof.1.incr.aof"
	f.write("appendonlydir/appendonly.aof.manifest", "file appendonly.aof.1.incr.aof seq 1 type i\n")
	f.write(part, appendOnlyFile("SET stale 1", "SELECT 20", "SET far 1"))
	f.run(line, 1, `"far" in database 20`)
	f.run("real-quord serve --dir . --addr 127.0.0.1:0", 2, "has not finished")

	keys, commands := shorttest.Choose(3000, 300), []string{"SELECT 3", "SET third 3", "SELECT 0"}
	for i := range keys {
		commands = append(commands, fmt.Sprint("INCR n", i))
	}
	f.write(part, appendOnlyFile(commands...))
	f.write("quord-scratch-1.locked/file", "of an import that was killed later")
	f.kill(f.startUntil(line, "importing the data"))
	n := f.startUntil(line+"--maxmemory 1kb", "")
	f.want(strconv.Itoa(keys), "DBSIZE")
	f.want("3", "DEL n0; SELECT 3; GET third")
	if left, _ := filepath.Glob(filepath.Join(f.dir, "quord-scratch-*.locked")); len(left) > 0 {
		t.Errorf("the killed import has left %s", left)
	}
	f.stop(n)

	f.start(line)
	f.want("[<nil> <nil> 1]", "MGET stale n0 n1")
	if f.read(part) != appendOnlyFile(commands...) {
		t.Error("the file of Redis has changed")
	}
}

// Redis starts after a crash that has cut off its last write, unless it is told not to.
func TestRedisDataThatIsCutOff(t *testing.T) {
	f := newFixture(t)
	const line = redisServer + "--appendonly yes "
	tail := appendOnlyFile("MULTI", "SET a 2") + "*3\r\n$3\r\nSE"
	file := appendOnlyFile("SET a 1") + tail
	f.write("appendonly.aof", file)
	f.run(line+"--aof-load-truncated no", 1, "is cut off at command 4")
	f.start(line)
	f.want("1", "GET a")
	if log := f.read(f.log); f.read("appendonly.aof") != file || !strings.Contains(log, fmt.Sprintf("transaction at its end (%d bytes) is left out", len(tail))) {
		t.Errorf("the file of Redis has changed, or the log does not name the loss:\n%s", log)
	}
}

// Redis writes only an RDB file by default. Its keys, expiries and functions must all arrive.
func TestRedisSnapshotIsImported(t *testing.T) {
	f := newFixture(t)
	f.env = []string{"QUORD_AUTO_SAVE=false"}
	f.must(os.Mkdir(filepath.Join(f.dir, "source"), 0o700))
	n := f.start(redisServer + "--dir source")
	f.want("lib", `FUNCTION LOAD "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"`)
	f.want("2", "SET k v PXAT 4102444800123; SELECT 2; RPUSH list a b")
	f.run("real-quord export dump.rdb --format rdb --addr 127.0.0.1:$PORT", 0, "")
	f.stop(n)
	snapshot := f.read("dump.rdb")

	n = f.start(redisServer)
	f.want("v", "GET k")
	f.want("4102444800123", "PEXPIRETIME k")
	f.want("[a b]", "SELECT 2; LRANGE list 0 -1")
	f.want("7", "FCALL seven 0")
	f.want("1", "DEL k")
	f.stop(n)

	f.start(redisServer)
	f.want("0", "EXISTS k")
	if log := f.read(f.log); f.read("dump.rdb") != snapshot || strings.Contains(log, "is not loaded") {
		t.Errorf("the file of Redis has changed, or the node thinks so:\n%s", log)
	}
}

// The indexes of Redis do not stop the start. Those that an append-only file defines arrive, and the log names the others.
func TestRedisIndexesAreImportedOrNamed(t *testing.T) {
	f := newFixture(t)
	var file []byte
	for _, line := range []string{"_FT._CREATEIFNX names SCHEMA name TAG", "_FT._CREATEIFNX shapes SCHEMA s GEOSHAPE", "HSET shapes name ada"} {
		file = resp.AppendCommand(file, strings.Fields(line)...)
	}
	f.must(os.WriteFile(filepath.Join(f.dir, "appendonly.aof"), file, 0o600))
	f.start(redisServer + "--appendonly yes --loadmodule /opt/redisearch.so")
	f.want("[names]", "FT._LIST")
	f.want("[1 shapes]", "FT.SEARCH names @name:{ada} NOCONTENT")
	if log := f.read(f.log); !strings.Contains(log, "shapes") || !strings.Contains(log, "GEOSHAPE is not supported") {
		t.Errorf("the log does not name the omitted index:\n%s", log)
	}
}

// A file that is put there later, or that a running Redis still writes, must not get lost.
func TestRedisDataThatCannotBeImportedYet(t *testing.T) {
	f := newFixture(t)
	const line = redisServer + "--appendonly yes --maxclients 1"
	f.stop(f.start(line))
	f.write("appendonly.aof", appendOnlyFile("SET k old"))
	f.run(line, 1, "To load it, move quord-node away")
	f.must(os.RemoveAll(filepath.Join(f.dir, "quord-node")))

	redis, err := net.Listen("tcp", f.vars.Replace("127.0.0.1:$PORT"))
	f.must(err)
	f.run(line, 1, "in use")
	f.write("appendonly.aof", appendOnlyFile("SET k new", "SELECT 1", "SET k other"))
	f.must(redis.Close())
	f.stop(f.start(line))
	f.start(redisServer)
	f.want("new", "GET k")
}

// An operator gets the console and the metrics at the address that is given, and the password guards the keys there too.
func TestRedisServerServesHTTP(t *testing.T) {
	f := newFixture(t)
	f.env = []string{"QUORD_HTTP_ADDR=127.0.0.1"}
	f.run(redisServer, 2, "want host:port")
	f.env = []string{f.vars.Replace("QUORD_HTTP_ADDR=$PEER")}
	f.wantPorts(f.start(redisServer+"--requirepass secret"), 2)
	for path, want := range map[string]int{"/metrics": http.StatusOK, "/readyz": http.StatusOK, "/": http.StatusOK, "/debug/pprof/heap": http.StatusUnauthorized} {
		reply, err := http.Get(f.vars.Replace("http://$PEER") + path)
		f.must(err)
		if f.must(reply.Body.Close()); reply.StatusCode != want {
			t.Errorf("%s: got %s, want %d", path, reply.Status, want)
		}
	}
}

func TestUnixSocket(t *testing.T) {
	f := newFixture(t)
	const line = "redis-server --port 0 --unixsocketperm 660 --unixsocket "
	f.kill(f.start(line + "s"))
	n := f.start(line + "s")
	f.wantPorts(n, 0)
	info, err := os.Stat(filepath.Join(f.dir, "s"))
	if err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("the socket is %v, %v", info, err)
	}
	f.write("other/notes", "mine")
	f.run(line+"../s --dir other", 1, "another process listens")
	f.run(line+"notes --dir other", 1, "is no socket")
	f.run("redis-cli -s s client info", 0, " addr=s:0 ")
	f.stop(n)
	if _, err := os.Stat(filepath.Join(f.dir, "s")); err == nil {
		t.Error("the socket outlasts the node")
	}
}

// A script goes on when `redis-server --daemonize yes` returns, and a unit when systemd is told.
func TestRedisServerTellsWhenItIsReady(t *testing.T) {
	f := newFixture(t)
	f.run("redis-server --version", 0, "Redis server v=7.")
	f.run(redisServer+"--daemonize yes --dir missing", 1, "no such file")
	t.Cleanup(func() {
		if pid, err := strconv.Atoi(strings.TrimSpace(f.read("pid"))); err == nil {
			f.must(syscall.Kill(pid, syscall.SIGKILL))
		}
	})
	daemon := f.command(redisServer + "-")
	daemon.Stdin = strings.NewReader("daemonize yes\npidfile pid\nlogfile log")
	f.must(daemon.Run())
	f.want("OK", "SET k v")
	if !strings.Contains(f.read("log"), "Ready to accept connections tcp") || f.read("pid") == "" {
		t.Errorf("the pidfile has %q, and the log %q", f.read("pid"), f.read("log"))
	}
	f.run("redis-cli -p $PORT shutdown", 0, "")
	f.await("the end of the pidfile", func() bool { return f.read("pid") == "" })

	systemd, err := net.ListenPacket("unixgram", filepath.Join(f.dir, "notify"))
	f.must(err)
	defer systemd.Close()
	unit := f.command(redisServer + "--daemonize yes --supervised systemd")
	unit.Env = append(unit.Env, "NOTIFY_SOCKET="+systemd.LocalAddr().String())
	f.must(unit.Start())
	f.must(systemd.SetDeadline(time.Now().Add(2 * time.Minute)))
	message := make([]byte, 100)
	for asked := false; ; asked = true {
		n, _, err := systemd.ReadFrom(message)
		f.must(err)
		if text := string(message[:n]); asked && strings.Contains(text, "READY=1") {
			break
		} else if !strings.Contains(text, "EXTEND_TIMEOUT_USEC=60000000\n") {
			t.Fatalf("systemd got %q during the start", text)
		}
	}
	f.stop(unit)
}

// The steps of the manual keep the data and the password.
func TestRedisServerGrowsIntoACluster(t *testing.T) {
	shorttest.Skip(t, shorttest.RealTime)
	f := newFixture(t)
	n := f.start(redisServer + "--requirepass secret")
	f.want("OK", "AUTH secret; SET k v")
	f.stop(n)

	n = f.startUntil("real-quord serve --dir . --addr 127.0.0.1:0 --peer-addr $PEER", "quord: clients")
	f.startUntil("real-quord serve --dir second --addr 127.0.0.1:0 --unixsocket s --join $PEER --token-file quord-node/join-token", "quord: clients")
	f.run("redis-cli -s s get k", 0, "NOAUTH")
	f.run("redis-cli -e -s s -a secret get k", 0, "v\n")
	f.run("redis-cli -s s -a secret shutdown", 0, "unknown command")
	f.stop(n)
	f.run(redisServer, 1, "one of 2 members")
}

// Redis changes to its directory, so a short name of a socket works in a directory with any path.
func TestUnixSocketInALongPath(t *testing.T) {
	f := newFixture(t)
	dir := strings.Repeat("d", 120)
	f.write(dir+"/log", "")
	f.startUntil("redis-server --port 0 --unixsocket s --pidfile pid --logfile log --dir "+dir, "")
	f.await("the start", func() bool { return strings.Contains(f.read(dir+"/log"), "Ready to accept") })
	cli := f.command("redis-cli -s s ping")
	cli.Dir = filepath.Join(f.dir, dir)
	if out, err := cli.CombinedOutput(); string(out) != "PONG\n" || f.read(dir+"/pid") == "" || f.read(dir+"/quord-node/file-names") == "" {
		t.Errorf("redis-cli says %q, %v, and the pidfile has %q", out, err, f.read(dir+"/pid"))
	}
}

// A test must not find the keys of the last one. But a server with a directory must never lose its keys.
func TestATemporaryDirectory(t *testing.T) {
	f := newFixture(t)
	f.env = []string{"QUORD_TEMPORARY=true"}
	f.write("kept/notes", "")
	for _, c := range []struct{ more, count string }{{"", "1"}, {"", "1"}, {"--dir kept", "1"}, {"--dir kept", "2"}} {
		n := f.start(redisServer + c.more)
		f.want(c.count, "INCR starts")
		if logged := strings.Contains(f.read(f.log), "all its data is removed"); logged != (c.more == "") {
			t.Errorf("the log with %q:\n%s", c.more, f.read(f.log))
		}
		f.stop(n)
	}
	f.env = append(f.env, "QUORD_DIR=kept")
	f.stop(f.start(redisServer))
	if left, _ := filepath.Glob(filepath.Join(f.dir, "quord-*")); len(left) > 0 || strings.Contains(f.read(f.log), "is removed") {
		t.Errorf("%s is left, and the log with QUORD_DIR is:\n%s", left, f.read(f.log))
	}
	f.env = []string{"QUORD_TEMPORARY=maybe"}
	f.run(redisServer, 2, "want true or false")
}

// A daemon has no other place for the trace of its crash.
func TestACrashIsInTheLogFile(t *testing.T) {
	f := newFixture(t)
	f.run(redisServer+"--daemonize yes --logfile log --pidfile pid", 0, "")
	pid, err := strconv.Atoi(strings.TrimSpace(f.read("pid")))
	f.must(err)
	f.must(syscall.Kill(pid, syscall.SIGABRT))
	f.log = "log"
	f.await("the trace", func() bool {
		return strings.Contains(f.read("log"), "SIGABRT") && strings.Contains(f.read("log"), "runNode")
	})
}

// Health checks and scripts are written for the real redis-cli.
func TestFlagsOfRedisCLI(t *testing.T) {
	f := newFixture(t)
	f.start(redisServer + "--requirepass secret")
	f.run("redis-cli --version", 0, "redis-cli 7.")
	f.run("redis-cli -t 2.5 -p $PORT -a secret -n 3 set k third", 0, "OK")
	f.run("redis-cli -u redis://:secret@127.0.0.1:$PORT/3 get k", 0, "third")
	f.run("redis-cli -u redis://secret@127.0.0.1:$PORT -n 3 get k", 0, "third")
	f.run("redis-cli -u redis://default:wrong@127.0.0.1:1/3 -p $PORT -a secret get k", 0, "third")
	f.run("redis-cli -e -p $PORT -a secret -n 99 set k v", 1, "out of range")
	f.run("redis-cli -p $PORT -n 3 ping", 0, "NOAUTH")
	f.run("redis-cli -t -1 ping", 2, "want 0 to")
	f.run("redis-cli -u localhost ping", 2, "quord: -u: ")
	f.want("0", "AUTH secret; DBSIZE")
}
