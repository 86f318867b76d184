package e2e

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

// A single client must not stop the service, whether it never reads replies, never completes a command, holds HTTP
// connections open or does not know the password.
func TestHostileClientsStopNobody(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4, Flags: []string{"--memory", "64MiB", "--max-value", "8MiB"}})
	n := c.Nodes[0]
	ctx := within(t, 2*time.Minute, "using a node beside hostile clients")
	good := client(t, n)
	long := strings.Repeat("x", 8<<20)
	hold := func(conn net.Conn, err error) {
		t.Helper()
		must(t, err)
		t.Cleanup(func() { conn.Close() })
	}
	served := func(when string) {
		t.Helper()
		begun := time.Now()
		if err := good.Set(ctx, "k", when, 0).Err(); err != nil {
			t.Errorf("%s: SET: %v", when, err)
		}
		if got, err := good.Get(ctx, "k").Result(); err != nil || got != when {
			t.Errorf("%s: GET: %q, %v", when, got, err)
		}
		if err := good.Set(ctx, "long", long, 0).Err(); err != nil {
			t.Errorf("%s: SET of a long value: %v", when, err)
		}
		if got, err := good.Get(ctx, "long").Result(); err != nil || len(got) != len(long) {
			t.Errorf("%s: GET of a long value: %d bytes, %v", when, len(got), err)
		}
		t.Logf("%s: %v", when, time.Since(begun))
	}
	served("before")
	for i := range 60 {
		key := fmt.Sprintf("long:%d", i%6)
		if i < 6 {
			must(t, good.Set(ctx, key, long, 0).Err())
		}
		hold(workload.SlowReader(n.Addr, key, 2))
	}
	served("beside 60 slow readers")
	if peak := peakMemory(t, n); peak > 450<<20 { // the slow readers request 960 MB
		t.Errorf("the node took %d bytes", peak)
	}
	for range 6 {
		go func() {
			// on an error, the node has already closed the connection
			if conn, err := workload.HalfCommand(n.Addr, 8<<20); err == nil {
				<-t.Context().Done()
				_ = conn.Close()
			}
		}()
	}
	served("beside half commands")
	for range 140 {
		conn, err := net.Dial("tcp", n.HTTPAddr)
		hold(conn, err)
	}
	for _, page := range []string{"/healthz", "/readyz", "/metrics"} {
		if _, code, err := n.HTTP(ctx, page); err != nil || code != 200 {
			t.Errorf("%s beside slow HTTP connections: %d, %v", page, code, err)
		}
	}
}

// Clients without the password must not use up all connections.
func TestStrangersTakeNoPlaces(t *testing.T) {
	t.Parallel()
	c := idleCluster(t, cluster.Config{Nodes: 1, Tablets: 4, Flags: []string{"--password", "right", "--max-clients", "60"}})
	n := c.Nodes[0]
	must(t, n.Start())
	must(t, n.WaitReady(within(t, time.Minute, "starting")))
	for range 100 {
		conn, err := net.Dial("tcp", n.Addr)
		must(t, err)
		t.Cleanup(func() { conn.Close() })
	}
	ctx := within(t, time.Minute, "using a node beside strangers")
	for range 40 {
		good := redis.NewClient(&redis.Options{Addr: n.Addr, Password: "right", PoolSize: 1})
		t.Cleanup(func() { good.Close() })
		if err := good.Ping(ctx).Err(); err != nil {
			t.Fatalf("a client with the password: %v", err)
		}
	}
	conn, err := net.Dial("tcp", n.Addr)
	must(t, err)
	defer conn.Close()
	begun := time.Now()
	_, err = conn.Write([]byte("AUTH a\r\nAUTH b\r\nAUTH c\r\nAUTH d\r\nAUTH e\r\nAUTH f\r\n"))
	must(t, err)
	in := bufio.NewReader(conn)
	for range 6 {
		if line, err := in.ReadString('\n'); err != nil || !strings.HasPrefix(line, "-WRONGPASS") {
			t.Fatalf("a wrong password: %q, %v", line, err)
		}
	}
	if took := time.Since(begun); took < time.Second {
		t.Errorf("six wrong passwords took %v", took)
	}
	log, err := os.ReadFile(n.Log)
	must(t, err)
	if lines := strings.Count(string(log), "wrong passwords"); lines != 1 {
		t.Errorf("%d log lines about wrong passwords", lines)
	}
}

var peakLine = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// peakMemory returns the peak resident set size of a node's process, in bytes.
func peakMemory(t *testing.T, n *cluster.Node) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
	must(t, err)
	found := peakLine.FindSubmatch(status)
	if found == nil {
		t.Fatal("/proc does not report the peak memory of the process")
	}
	kib, err := strconv.Atoi(string(found[1]))
	must(t, err)
	return kib << 10
}
