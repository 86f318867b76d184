//go:build soak

package overload

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

const (
	// A pipeline increments each of the counters, and sets as many values.
	counters  = 32
	valueSize = 1000
	// kindsOfPipelines is the number of pipelines with different keys. Few writers and many use the same ones.
	kindsOfPipelines = 500
)

// pipelineBytes returns the commands of each kind of pipeline.
var pipelineBytes = sync.OnceValue(func() (all [kindsOfPipelines][]byte) {
	value := strings.Repeat("v", valueSize)
	for i := range all {
		for j := range counters {
			all[i] = appendCommand(all[i], "INCR", fmt.Sprint("counter:", j))
			all[i] = appendCommand(all[i], "SET", fmt.Sprint("value:", i, ":", j), value)
		}
	}
	return all
})

func appendCommand(b []byte, args ...string) []byte {
	b = fmt.Appendf(b, "*%d\r\n", len(args))
	for _, arg := range args {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return b
}

// writer is a connection that never repeats a command.
type writer struct {
	conn    net.Conn
	replies *bufio.Reader
}

// connect returns n writers, which take the addresses in turn. They end with the test or with the deadline of ctx.
func connect(ctx context.Context, t *testing.T, addrs []string, n int) (all []writer) {
	t.Helper()
	t.Cleanup(func() { disconnect(all) })
	deadline, _ := ctx.Deadline()
	for i := range n {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addrs[i%len(addrs)])
		must(t, err)
		all = append(all, writer{conn, bufio.NewReaderSize(conn, 1024)})
		must(t, conn.SetDeadline(deadline))
		_, err = io.WriteString(conn, "PING\r\n")
		must(t, err)
	}
	for _, w := range all {
		must(t, w.expect("+PONG"))
	}
	return all
}

func disconnect(all []writer) {
	for _, w := range all {
		_ = w.conn.Close() // it may be closed already
	}
}

// expect reads a line, which must have a prefix.
func (w writer) expect(prefix string) error {
	line, err := w.replies.ReadSlice('\n')
	if err != nil {
		return fmt.Errorf("read a reply: %w", err)
	}
	if len(line) < len(prefix) || string(line[:len(prefix)]) != prefix {
		return fmt.Errorf("the reply is %q, want %q", line, prefix)
	}
	return nil
}

// pipeline sends a pipeline and reads its replies.
func (w writer) pipeline(number int) error {
	if _, err := w.conn.Write(pipelineBytes()[number%kindsOfPipelines]); err != nil {
		return err
	}
	for i := range 2 * counters {
		if err := w.expect([]string{":", "+OK"}[i%2]); err != nil {
			return err
		}
	}
	return nil
}

// write divides a number of pipelines among writers, and returns the commands in a second. The test ends if one fails.
func write(t *testing.T, c *cluster.Cluster, writers []writer, total int) float64 {
	t.Helper()
	pipelineBytes() // before the time is taken
	var all sync.WaitGroup
	errs, used, begun := make(chan error, len(writers)), processorTime(t, c), time.Now()
	for i, w := range writers {
		all.Go(func() {
			for number := i; number < total; number += len(writers) {
				if err := w.pipeline(number); err != nil {
					errs <- err
					return
				}
			}
		})
	}
	all.Wait()
	if failed := len(errs); failed > 0 {
		t.Fatalf("%d of %d writers have failed within %v, the first with: %v", failed, len(writers), time.Since(begun), <-errs)
	}
	commands := 2 * counters * total
	rate := float64(commands) / time.Since(begun).Seconds()
	t.Logf("%d writers: %.0f commands a second, each with %v of the nodes' processor time", len(writers), rate, (processorTime(t, c)-used)/time.Duration(commands))
	return rate
}

func processorTime(t *testing.T, c *cluster.Cluster) (sum time.Duration) {
	t.Helper()
	sum, err := cluster.TotalCPU(c.Nodes)
	must(t, err)
	return sum
}

// checkCounters returns an error unless each counter has a value.
func (w writer) checkCounters(want int) error {
	for i := range counters {
		if _, err := w.conn.Write(appendCommand(nil, "INCRBY", fmt.Sprint("counter:", i), "0")); err != nil {
			return err
		}
		if err := w.expect(fmt.Sprintf(":%d\r\n", want)); err != nil {
			return fmt.Errorf("counter %d: %w", i, err)
		}
	}
	return nil
}
