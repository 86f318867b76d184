package server

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/front/process"
	"github.com/quorddb/quord/internal/redis/resp"
)

// memoryDoctor implements MEMORY DOCTOR: one sentence about the memory of this node.
func (c *session) memoryDoctor(_ [][]byte, out []byte) []byte {
	m := c.srv.Metrics()
	var complaints []string
	complain := func(used, limit int64, what string) {
		if used > limit*9/10 {
			complaints = append(complaints, fmt.Sprintf("%s take %s of %s", what, human(uint64(used)), human(uint64(limit))))
		}
	}
	complain(m.InputBytes, m.MaxInputBytes, "unfinished commands of clients")
	complain(m.ReplyBytes, m.MaxReplyBytes, "replies that clients have not read yet")
	if len(complaints) == 0 {
		return resp.AppendVerbatim(out, "No memory of this node is short.")
	}
	return resp.AppendVerbatim(out, "Memory is short: "+strings.Join(complaints, "; ")+". Clients wait until some is free.")
}

// memoryMallocStats implements MEMORY MALLOC-STATS with the figures of Go's runtime.
func (c *session) memoryMallocStats(_ [][]byte, out []byte) []byte {
	var p infoText
	for _, class := range []string{
		"heap/objects", "heap/unused", "heap/free", "heap/released", "heap/stacks", "os-stacks", "metadata/other", "profiling/buckets",
		"other", "total",
	} {
		fmt.Fprintf(&p, "%-20s %d\n", class, process.GoMemory("/memory/classes/"+class+":bytes"))
	}
	fmt.Fprintf(&p, "%-20s %d\n", "goroutines", runtime.NumGoroutine())
	return resp.AppendVerbatim(out, p.String())
}

// memoryStats implements MEMORY STATS with those fields of Redis that have a meaning here.
func (c *session) memoryStats(_ [][]byte, out []byte) []byte {
	heap := process.GoMemory("/memory/classes/heap/objects:bytes")
	rss, peak := process.Resident()
	m := c.srv.Metrics()
	fields := []struct {
		name  string
		value int64
	}{
		{"peak.allocated", int64(max(peak, rss))},
		{"total.allocated", int64(heap)},
		{"replication.backlog", 0},
		{"clients.slaves", 0},
		{"clients.normal", m.InputBytes + m.ReplyBytes},
		{"keys.count", c.srv.recentKeys().In(c.srv.tablets(c.clusterAware)).All()},
		{"allocator.allocated", int64(heap)},
		{"allocator.active", int64(process.HeapMapped())},
		{"allocator.resident", int64(rss)},
	}
	out = resp.AppendMap(out, len(fields)+1)
	for _, f := range fields {
		out = resp.AppendInt(resp.AppendBulk(out, f.name), f.value)
	}
	return resp.AppendDouble(resp.AppendBulk(out, "fragmentation"), float64(rss)/float64(max(1, heap)))
}

// purgeInterval is the minimum time between two purges. A purge collects all garbage, which slows other clients down.
const purgeInterval = 10 * time.Second

// purges limits MEMORY PURGE.
type purges struct {
	mu     sync.Mutex
	latest time.Time
}

// memoryPurge implements MEMORY PURGE. If the latest purge is recent, it has nothing to do.
func (c *session) memoryPurge(_ [][]byte, out []byte) []byte {
	p := &c.srv.purges
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); now.Sub(p.latest) >= purgeInterval {
		p.latest = now
		debug.FreeOSMemory()
	}
	return resp.AppendOK(out)
}
