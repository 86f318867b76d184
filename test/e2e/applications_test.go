package e2e

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/child"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// applicationPassword is the password of the clusters that applications use.
const applicationPassword = "for-applications"

// application is a program that works without end, with a client library and its default settings.
type application struct {
	name string

	mu     sync.Mutex
	done   [][2]time.Time // guarded by mu: the beginning and the end of each successful piece of work
	errors []string       // guarded by mu: what the library has reported
	output []string       // guarded by mu: all other lines
}

// applicationKind starts an application. One address is that of a server; several are those of Sentinels.
type applicationKind struct {
	name  string
	start func(t *testing.T, a *application, addresses []string, env ...string)
}

// quickLibraries start within a second.
var quickLibraries = []applicationKind{
	{"go-redis", countWithGoRedis},
	{"ioredis", endless("node", "programs/failover.js", "ioredis")},
	{"node-redis", endless("node", "programs/failover.js", "node-redis")},
	{"redis-py", endless("/usr/bin/python3", "programs/failover.py")},
}

// endless returns the start of a program that prints "ok MILLISECONDS" after each piece of work, and "error TEXT".
func endless(name string, args ...string) func(*testing.T, *application, []string, ...string) {
	return func(t *testing.T, a *application, addresses []string, env ...string) {
		t.Helper()
		a.run(t, exec.Command(name, slices.Concat(args, addresses)...), env...)
	}
}

// run runs a process until the test ends, and records its lines.
func (a *application) run(t *testing.T, cmd *exec.Cmd, env ...string) {
	t.Helper()
	cmd.Env = append(os.Environ(), append(env, "PASSWORD="+applicationPassword)...)
	cmd.SysProcAttr = child.Attr()
	out, err := cmd.StdoutPipe()
	must(t, err)
	cmd.Stderr = cmd.Stdout
	must(t, cmd.Start())
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			a.record(lines.Text())
		}
	})
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails if it has ended
		reading.Wait()
		_ = cmd.Wait() // reports the signal
	})
}

func (a *application) record(line string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	kind, rest, _ := strings.Cut(line, " ")
	switch begun, err := strconv.ParseInt(rest, 10, 64); {
	case kind == "ok" && err == nil:
		a.done = append(a.done, [2]time.Time{time.UnixMilli(begun), time.Now()})
	case kind == "error":
		a.errors = append(a.errors, rest)
	default:
		a.output = append(a.output, line)
	}
}

// complaints returns the number of errors so far, and the first ones.
func (a *application) complaints() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return fmt.Sprintf("%d errors %.120q", len(a.errors), a.errors[:min(len(a.errors), 2)])
}

// await waits until work that began after a moment has succeeded, and returns how long after that moment it did.
func (a *application) await(t *testing.T, after time.Time) (took time.Duration) {
	t.Helper()
	until(within(t, 90*time.Second, "work of "+a.name), t, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		i := slices.IndexFunc(a.done, func(d [2]time.Time) bool { return d[0].After(after) })
		if i >= 0 {
			took = a.done[i][1].Sub(after)
		}
		return i >= 0
	}, func() string {
		errors := a.complaints()
		a.mu.Lock()
		defer a.mu.Unlock()
		return errors + "\n" + strings.Join(a.output, "\n")
	})
	return took
}

func countWithGoRedis(t *testing.T, a *application, addresses []string, env ...string) {
	var config *tls.Config
	for _, e := range env {
		if file, ok := strings.CutPrefix(e, "CA_FILE="); ok {
			certificates, err := os.ReadFile(file)
			must(t, err)
			config = trusting(string(certificates))
		}
	}
	if len(addresses) == 1 {
		a.count(t, redis.NewClient(&redis.Options{Addr: addresses[0], Password: applicationPassword, TLSConfig: config}))
		return
	}
	a.count(t, redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: addresses, Password: applicationPassword, TLSConfig: config}))
}

// count increments a key until the test ends.
func (a *application) count(t *testing.T, client *redis.Client) {
	var counting sync.WaitGroup
	counting.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); t.Context().Err() == nil; <-tick {
			begun := time.Now()
			if err := client.Incr(context.Background(), "go-redis").Err(); err != nil {
				a.record("error " + err.Error())
			} else {
				a.record(fmt.Sprint("ok ", begun.UnixMilli()))
			}
		}
	})
	t.Cleanup(func() {
		_ = client.Close() // ends a command that waits
		counting.Wait()
	})
}

// startHAProxy runs HAProxy with deploy/haproxy.cfg for three nodes with one tablet, until the test ends. It returns its address, once
// HAProxy knows the leader.
func startHAProxy(t *testing.T, nodes []*cluster.Node, env ...string) string {
	t.Helper()
	shipped, err := os.ReadFile("../../deploy/haproxy.cfg")
	must(t, err)
	addr, err := freeport.Addr()
	must(t, err)
	text := strings.Replace(string(shipped), "bind 127.0.0.1:6379", "bind "+addr, 1)
	for i, n := range nodes {
		_, port, _ := net.SplitHostPort(n.HTTPAddr)
		text = strings.Replace(text, fmt.Sprintf("10.0.0.%d:6379 check port 7379", i+1), n.Addr+" check port "+port, 1)
		text = strings.Replace(text, fmt.Sprintf("10.0.0.%d:7379", i+1), n.HTTPAddr, 1)
	}
	if left := regexp.MustCompile(`10\.0\.0\.\d+|:6379\b`).FindString(text); left != "" {
		t.Fatalf("the test has not replaced the address %s of deploy/haproxy.cfg", left)
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	must(t, os.WriteFile(file, []byte(text), 0o644))
	proxy := &application{name: "haproxy"}
	proxy.run(t, exec.Command("/usr/sbin/haproxy", "-db", "-f", file), env...)
	said := func() string {
		proxy.mu.Lock()
		defer proxy.mu.Unlock()
		return strings.Join(proxy.output, "\n")
	}
	until(within(t, time.Minute, "starting HAProxy"), t, func() bool { return listens(t, addr) && strings.Count(said(), "Server leaders/") >= 2 }, said)
	return addr
}

// listens reports whether a process listens at an address of 127.0.0.1. It makes no connection.
func listens(t *testing.T, addr string) bool {
	t.Helper()
	_, text, _ := net.SplitHostPort(addr)
	port, err := strconv.Atoi(text)
	must(t, err)
	sockets, err := os.ReadFile("/proc/net/tcp")
	must(t, err)
	return strings.Contains(string(sockets), fmt.Sprintf("0100007F:%04X 00000000:0000 0A", port))
}
