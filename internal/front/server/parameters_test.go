package server

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// CONFIG SET changes all the given parameters, or none, and every change can be seen.
func TestConfigSet(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.want(`"OK"`, "CONFIG", "SET", "slowlog-max-len", "5", "TIMEOUT", "100")
	c.want(`["slowlog-max-len" "5"]`, "CONFIG", "GET", "slowlog-m*")
	for _, line := range []string{
		"timeout 7 slowlog-max-len x - argument couldn't be parsed into an integer",
		"timeout 7 slowlog-log-slower-than -2 - argument must be between -1 and 9223372036854775807 inclusive",
		"timeout 7 latency-tracking perhaps - argument must be 'yes' or 'no'",
		"timeout 7 latency-tracking-info-percentiles 101 - latency-tracking-info-percentiles parameters should sit between [0.0,100.0]",
		"slowlog-max-len 7 timeout 7 timeout 8 - duplicate parameter",
		"timeout 7 cluster-enabled yes - can't set immutable config",
	} {
		given, problem, _ := strings.Cut(line, " - ")
		words := strings.Fields(given)
		c.want("(error) ERR CONFIG SET failed (possibly related to argument '"+words[len(words)-2]+"') - "+problem,
			append([]string{"CONFIG", "SET"}, words...)...)
	}
	c.want("(error) ERR Unknown option or number of arguments for CONFIG SET - 'nosuch'", "CONFIG", "SET", "nosuch", "1")
	c.want(`["timeout" "100"]`, "CONFIG", "GET", "timeout")
	c.want(`"OK"`, "CONFIG", "SET", "appendonly", "yes") // as it is
	c.want(`"OK"`, "CONFIG", "REWRITE")
}

// A password that CONFIG SET has set is asked of new connections, at every node, and no node stores it.
func TestRequirePass(t *testing.T) {
	node := newFakeNode(t, 1)
	node.format = format.Oldest // later it is a password of the default user
	s := newTestServer(t, Config{}, node)
	c := s.dial()
	c.want(`"OK"`, "CONFIG", "SET", "requirepass", "first secret")
	c.want(`["requirepass" "(not shown)"]`, "CONFIG", "GET", "requirepass")
	c.want(`"PONG"`, "PING") // those who are in stay in
	if strings.Contains(node.parameters["requirepass"], "secret") {
		t.Error("the registry holds the password")
	}
	other := newTestServer(t, Config{Password: "of this node"}, newFakeNode(t, 1))
	other.Configure(node.parameters)
	for _, s := range []*testServer{s, other} {
		c := s.dial()
		c.want("(error) NOAUTH Authentication required.", "GET", "a")
		c.want("(error) "+errWrongPass, "AUTH", "of this node")
		c.want(`"OK"`, "AUTH", "first secret")
		c.want("(error) "+errWrongPass, "AUTH", "first")
		c.want(`"OK"`, "AUTH", "default", "first secret")
	}
	c.want(`"OK"`, "CONFIG", "SET", "requirepass", "second")
	s.dial().want("(error) "+errWrongPass, "AUTH", "first secret")
	s.dial().want(`"OK"`, "AUTH", "second")
	c.want(`"OK"`, "CONFIG", "SET", "requirepass", "")
	s.dial().want("(nil)", "GET", "a")
	d := other.dial()
	d.want(`"OK"`, "AUTH", "first secret")
	d.want("(error) ERR CONFIG SET failed (possibly related to argument 'requirepass') - "+
		"this node was started with --password, so clients always need a password", "CONFIG", "SET", "requirepass", "")
	other.Configure(map[string]string{"requirepass": "argon3:of a newer version"})
	other.dial().want("(error) "+errWrongPass, "AUTH", "") // never open by mistake
}

// The registry may hold a parameter that only an earlier release has had. The others still take effect.
func TestAFormerParameterIsIgnored(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	s.Configure(map[string]string{"ft-info-error": "short", "slowlog-max-len": "7"})
	if p := s.params.Load(); p.slowlogLen != 7 || p.values["ft-info-error"] != "" {
		t.Errorf("the parameters are %v", p.values)
	}
}

// An idle timeout also applies to the connections that are idle when it is set.
func TestTimeoutAppliesAtOnce(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	idle, c := s.dial(), s.dial()
	idle.want(`"PONG"`, "PING")
	c.want(`"OK"`, "CONFIG", "SET", "timeout", "1000")
	idle.want(`"PONG"`, "PING") // the change alone closes nothing
	c.want(`"OK"`, "CONFIG", "SET", "timeout", "1")
	begin := time.Now()
	if _, err := idle.conn.(impatient).Conn.(*net.TCPConn).Read(make([]byte, 1)); err == nil || time.Since(begin) > eventTimeout/2 {
		t.Errorf("the idle connection is still open after %v: %v", time.Since(begin), err)
	}
}

// SLOWLOG shows what took long, shortened as in Redis and without passwords.
func TestSlowlog(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.want(`"OK"`, "CONFIG", "SET", "slowlog-log-slower-than", "0", "slowlog-max-len", "3")
	c.want(`"OK"`, "CLIENT", "SETNAME", "tester")
	c.want("(integer) 1", "SLOWLOG", "LEN")
	c.want(`"OK"`, "SET", "key", strings.Repeat("v", 130))
	long := []string{"DEL"}
	for range 40 {
		long = append(long, "k")
	}
	c.want("(integer) 0", long...)
	got := c.do("SLOWLOG", "GET", "2")
	for _, part := range []string{
		`"... (10 more arguments)"] "127.0.0.1:`, `"tester"`, `["SET" "key" "` + strings.Repeat("v", 128) + `... (2 more bytes)"]`,
	} {
		if !strings.Contains(got, part) {
			t.Errorf("SLOWLOG GET has no %s: %s", part, got)
		}
	}
	c.want("(nil)", "GET", "a")
	c.want("(integer) 3", "SLOWLOG", "LEN")
	c.want("(error) ERR count should be greater than or equal to -1", "SLOWLOG", "GET", "-2")
	c.want(`"OK"`, "SLOWLOG", "RESET")
	c.want("[]", "SLOWLOG", "GET")
}

// LATENCY shows when clients waited, and how long the calls of each command take.
func TestLatency(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c := s.dial()
	c.wantPrefix(`"Nothing is recorded`, "LATENCY", "DOCTOR")
	c.want(`"OK"`, "CONFIG", "SET", "latency-monitor-threshold", "10000") // no real command takes so long
	at := time.Unix(1_700_000_000, 0)
	s.spikes.add("command", at, 20*time.Second)
	s.spikes.add("command", at, 30*time.Second)
	s.spikes.add("command", at.Add(time.Second), 15*time.Second)
	c.want(`[["command" (integer) 1700000001 (integer) 15000 (integer) 30000]]`, "LATENCY", "LATEST")
	c.want(`[[(integer) 1700000000 (integer) 30000] [(integer) 1700000001 (integer) 15000]]`, "LATENCY", "HISTORY", "command")
	c.want("[]", "LATENCY", "HISTORY", "nosuch")
	c.wantPrefix(`"command - high 30000 ms, low 15000 ms`, "LATENCY", "GRAPH", "command")
	c.want("(error) ERR No samples available for event 'nosuch'", "LATENCY", "GRAPH", "nosuch")
	c.wantPrefix(`"command: slow in 2`, "LATENCY", "DOCTOR")
	c.want("(integer) 0", "LATENCY", "RESET", "nosuch")
	c.want("(integer) 1", "LATENCY", "RESET")
	c.want("(nil)", "GET", "a")
	c.wantPrefix(`["get" ["calls" (integer) 1 "histogram_usec" [(integer)`, "LATENCY", "HISTOGRAM", "get", "nosuch")
	if info := c.do("INFO", "latencystats"); !strings.Contains(info, "latency_percentiles_usec_get:p50=") {
		t.Errorf("INFO latencystats: %s", info)
	}
	c.want(`"OK"`, "CONFIG", "SET", "latency-tracking", "no")
	c.want("[]", "LATENCY", "HISTOGRAM")
}

// After CLIENT PAUSE no write is executed until the pause ends, so that another cluster can take over. The same holds for
// writes in the middle of a pipeline.
func TestClientPause(t *testing.T) {
	node := newFakeNode(t, 1)
	s := newTestServer(t, Config{}, node)
	operator, c := s.dial(), s.dial()
	other := s.dial()
	other.raw("MULTI\r\nSET b 1\r\n", "+OK\r\n+QUEUED\r\n")
	operator.want(`"OK"`, "CLIENT", "PAUSE", "60000", "WRITE")
	c.want("(nil)", "GET", "a")
	other.send(resp.AppendCommand(nil, "EXEC"))
	c.send(slices.Concat(resp.AppendCommand(nil, "GET", "a"), resp.AppendCommand(nil, "SET", "a", "1"), resp.AppendCommand(nil, "GET", "a")))
	if got := c.reply(); got != "(nil)" {
		t.Errorf("the read before the write: %s", got)
	}
	operator.want("(integer) 0", "EXISTS", "a", "b")
	operator.want(`"OK"`, "CLIENT", "UNPAUSE")
	for _, want := range []string{`"OK"`, `"1"`} {
		if got := c.reply(); got != want {
			t.Errorf("after the pause: %s, want %s", got, want)
		}
	}
	if got := other.reply(); got != `["OK"]` {
		t.Errorf("a transaction after the pause: %s", got)
	}
	operator.want(`"OK"`, "CLIENT", "PAUSE", "50", "ALL")
	begin := time.Now()
	c.want(`"1"`, "GET", "a")
	if waited := time.Since(begin); waited > eventTimeout/2 {
		t.Errorf("a pause of 50 ms took %v", waited)
	}
	operator.want("(error) ERR timeout is negative", "CLIENT", "PAUSE", "-1")
	operator.want("(error) ERR CLIENT PAUSE mode must be WRITE or ALL", "CLIENT", "PAUSE", "1", "READ")
}

// A later CLIENT PAUSE neither shortens nor weakens one that still lasts. Writes would otherwise be lost while another cluster takes over.
func TestTheLongerPauseHolds(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c := s.dial()
	for _, pause := range []string{"600000 WRITE", "1 ALL", "1 WRITE"} {
		c.want(`"OK"`, strings.Fields("CLIENT PAUSE "+pause)...)
	}
	if p := s.pause.Load(); p == nil || !p.all || p.until.Sub(s.cfg.Now()) < 5*time.Minute {
		t.Errorf("a pause of ten minutes became %+v", p)
	}
}

// A node that starts during a pause, or with a wrong clock, does not pause for longer than was asked.
func TestPauseIsBounded(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	for value, want := range map[string]time.Duration{
		"1005000 8000 all": 5 * time.Second, "9000000 8000 write": 8 * time.Second, "999999 8000 all": 0, "": 0, "x y z": 0,
	} {
		var got time.Duration
		if p := newPause(value, now); p != nil {
			got = p.until.Sub(now)
		}
		if got != want {
			t.Errorf("%q: a pause of %v, want %v", value, got, want)
		}
	}
}

// Programs tune Redis at their start, and stop if that fails. But OK must promise nothing that Quord does not keep.
func TestTuningSettingsAreAccepted(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	for name, value := range map[string]string{
		"stop-writes-on-bgsave-error": "no", "save": "900 1", "appendonly": "no", "appendfsync": "everysec", "hz": "100",
		"hash-max-listpack-entries": "1024", "lua-time-limit": "100", "hide-user-data-from-log": "NO", "server_cpulist": "",
	} {
		c.want(`"OK"`, "CONFIG", "SET", name, value)
	}
	c.want(`["appendfsync" "always"]`, "CONFIG", "GET", "appendfsync")
	for name, value := range map[string]string{
		"lua-time-limit": "3600000", "hide-user-data-from-log": "yes", "client-output-buffer-limit": "pubsub 0 0 0",
		"maxmemory-clients": "1gb", "stream-idmp-duration": "3600", "cluster-announce-ip": "192.0.2.1", "client-default-resp": "3",
	} {
		c.wantPrefix("(error) ERR CONFIG SET failed (possibly related to argument '"+name+"') - this setting has no effect",
			"CONFIG", "SET", "timeout", "7", name, value)
	}
	c.want(`["timeout" "0"]`, "CONFIG", "GET", "timeout")
}

// A mistyped value is an error, as in Redis.
func TestTuningSettingsHaveKinds(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	for name, value := range map[string]string{
		"hz": "10", "appendonly": "YES", "appendfsync": "no", "save": "", "repl-backlog-size": "64MB", "list-max-listpack-size": "-2",
		"lazyfree-lazy-expire": "no", "sanitize-dump-payload": "clients",
	} {
		c.want(`"OK"`, "CONFIG", "SET", name, value)
		c.wantPrefix("(error) ERR CONFIG SET failed (possibly related to argument '"+name+"') - argument must be", "CONFIG", "SET", name, "banana")
	}
	c.want(`"OK"`, "CONFIG", "SET", "masterauth", "banana", "save", "900 1 300 10")
}

// The examination of a value of many megabytes would take seconds.
func TestLongSettingsAreRefusedUnread(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	for name, piece := range map[string]string{"hz": "1", "save": "1 1 "} {
		c.wantPrefix("(error) ERR CONFIG SET failed", "CONFIG", "SET", name, strings.Repeat(piece, 5000))
	}
	c.want(`"OK"`, "CONFIG", "SET", "masterauth", strings.Repeat("x", 5000))
	c.wantPrefix("(error) ERR leader-zones cannot be", "QUORD.SETTING", "leader-zones", strings.Repeat("a,", 40000)+"a")
}
