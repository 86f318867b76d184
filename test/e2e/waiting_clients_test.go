package e2e

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Almost all clients that a small node admits wait in BLPOP. The node stays within its bound of memory, and each client gets its element.
func TestWaitingClientsFitIntoTheMemory(t *testing.T) {
	t.Parallel()
	const memory, clients = 128 << 20, 9900
	c := newCluster(t, cluster.Config{Nodes: 1, Flags: []string{"--memory", fmt.Sprint(memory)}})
	ctx, n := within(t, 2*time.Minute, "serving the clients"), c.Nodes[0]
	end, _ := ctx.Deadline()
	rdb, conns := client(t, n), make([]net.Conn, clients)
	for i := range conns {
		conn, err := net.Dial("tcp", n.Addr)
		must(t, err)
		defer conn.Close()
		must(t, conn.SetDeadline(end))
		_, err = fmt.Fprintf(conn, "BLPOP queue%d 0\r\n", i)
		must(t, err)
		conns[i] = conn
	}
	until(ctx, t, func() bool {
		return strings.Contains(rdb.Info(ctx, "clients").Val(), fmt.Sprint("blocked_clients:", clients))
	},
		func() string { return "not all clients wait" })
	pushes := rdb.Pipeline()
	for i := range conns {
		pushes.RPush(ctx, fmt.Sprint("queue", i), fmt.Sprint("job", i))
	}
	_, err := pushes.Exec(ctx)
	must(t, err)
	for i, conn := range conns {
		var reply string
		for lines, n := bufio.NewScanner(conn), 0; n < 5 && lines.Scan(); n++ {
			reply = lines.Text()
		}
		if reply != fmt.Sprint("job", i) {
			t.Fatalf("client %d gets %q", i, reply)
		}
	}
	peak, err := cluster.ProcessField(fmt.Sprintf("/proc/%d/status", n.PID()), "VmHWM:")
	must(t, err)
	if t.Logf("the node has taken %d MiB", peak>>10); peak<<10 > memory*5/4+64e6 {
		t.Error("that is beyond its bound")
	}
}
