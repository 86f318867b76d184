//go:build unix

package types_test

import (
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/quorddb/quord"
	"github.com/quorddb/quord/internal/redis/resp"
)

// users returns a document of about size bytes, and the number of its users.
func users(size int) (document string, n int) {
	const user = `{"id":%d,"name":"Ada Lovelace","mail":"ada@example.org","active":true,"score":12.5,"tags":["a","b"],"visits":1}`
	list := make([]string, size/len(user))
	for i := range list {
		list[i] = fmt.Sprintf(user, i)
	}
	return `{"users":[` + strings.Join(list, ",") + `]}`, len(list)
}

// BenchmarkJSON compares pairs of commands on a node with a disk, in pipelines of 64. The metric "times" is the processor time of
// the second command, divided by that of the first one. It includes the client's.
func BenchmarkJSON(b *testing.B) {
	node, err := quord.Open(b.Context(), quord.Config{Dir: b.TempDir()})
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = node.Close() }()
	conn, err := net.Dial("tcp", node.Addr())
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	replies, count := resp.NewReplyReader(conn, 2<<20), 0
	type load func(i int) []string
	// run returns the processor time of some pipelines in nanoseconds.
	run := func(b *testing.B, command load, pipelines, depth int) int64 {
		requests := make([][]byte, pipelines)
		for i := range pipelines * depth {
			count++
			requests[i/depth] = resp.AppendCommand(requests[i/depth], command(count)...)
		}
		start := processorTime()
		for _, request := range requests {
			if _, err := conn.Write(request); err != nil {
				b.Fatal(err)
			}
			for range depth {
				if reply, err := replies.Read(); err != nil || reply.Err() != nil || len(reply.Text) == 0 {
					b.Fatal(reply, err)
				}
			}
		}
		return processorTime() - start
	}
	small, few := users(1 << 10)
	large, many := users(1 << 20)
	run(b, func(int) []string { return []string{"JSON.MSET", "small", "$", small, "large", "$", large} }, 1, 1)
	key := func(prefix string, i int) string { return fmt.Sprint(prefix, i%64) }
	field := func(i, n int) string { return fmt.Sprintf("$.users[%d].visits", i*7919%n) }
	run(b, func(i int) []string { return []string{"SET", key("s", i), small} }, 1, 64)
	run(b, func(i int) []string { return []string{"JSON.SET", key("d", i), "$", small} }, 1, 64)
	for _, pair := range []struct {
		name          string
		first, second load
	}{
		{"SET,JSON.SET", func(i int) []string { return []string{"SET", key("s", i), small} }, func(i int) []string { return []string{"JSON.SET", key("d", i), "$", small} }},
		{"GET,JSON.GET", func(i int) []string { return []string{"GET", key("s", i)} }, func(i int) []string { return []string{"JSON.GET", key("d", i)} }},
		{
			"read a field of 1KB,1MB", func(i int) []string { return []string{"JSON.GET", "small", field(i, few)} },
			func(i int) []string { return []string{"JSON.GET", "large", field(i, many)} },
		},
		{
			"change a field of 1KB,1MB", func(i int) []string { return []string{"JSON.NUMINCRBY", "small", field(i, few), "1"} },
			func(i int) []string { return []string{"JSON.NUMINCRBY", "large", field(i, many), "1"} },
		},
	} {
		b.Run(pair.name, func(b *testing.B) {
			const pipelines, depth = 50, 64
			var first, second int64
			for b.Loop() {
				first += run(b, pair.first, pipelines, depth)
				second += run(b, pair.second, pipelines, depth)
			}
			b.ReportMetric(float64(first)/float64(b.N*pipelines*depth), "first-ns")
			b.ReportMetric(float64(second)/float64(b.N*pipelines*depth), "second-ns")
			b.ReportMetric(float64(second)/float64(first), "times")
		})
	}
}

func processorTime() int64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	return usage.Utime.Nano() + usage.Stime.Nano()
}
