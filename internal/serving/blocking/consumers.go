package blocking

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/types/stream"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// In Redis, each XREADGROUP creates its consumer and resets its idle time, even if it finds nothing. Programs delete the consumers that
// look dead. Here a command that waits writes nothing, so it also sends a visit (stream.Visitor). A consumer that polls does so
// only once in visitEvery.

const (
	visitEvery = 2 * time.Second
	// maxConsumers bounds the entries of Consumers.
	maxConsumers = 1 << 16
	// maxVisited bounds the streams of one write, for which other writes to the tablet wait.
	maxVisited = 256
)

// Consumers remembers when the consumers of a node have last been recorded. Any goroutine may use it. The zero value is ready to use.
type Consumers struct {
	mu  sync.Mutex
	due map[uint64]time.Duration // guarded by mu: the time for the next visit, by stream.Visitor.Hash
}

func (c *Consumers) dueAt(name uint64) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.due[name]
}

func (c *Consumers) recorded(name uint64, now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.due == nil || len(c.due) >= maxConsumers {
		c.due = map[uint64]time.Duration{}
	}
	c.due[name] = now + visitEvery
}

// visit is the visit of one command.
type visit struct {
	client  *fanout.Client
	all     *Consumers
	name    uint64
	visitor *stream.Visitor // nil once the consumer is recorded, or if there is none
	open    atomic.Int32
}

func (v *visit) plan(c *fanout.Client, all *Consumers, args [][]byte) {
	if all == nil {
		return
	}
	if visitor, ok := stream.VisitorOf(args); ok {
		v.client, v.all, v.visitor, v.name = c, all, &visitor, visitor.Hash(uint64(c.Database))
	}
}

// done notes that a write has recorded the consumer.
func (v *visit) done() {
	if v.visitor != nil {
		v.all.recorded(v.name, v.client.Now())
		v.visitor = nil
	}
}

// sendIfDue sends the visit if it is due, and does not wait for its end. Errors are left to the command itself.
func (v *visit) sendIfDue() {
	if v.visitor == nil || v.client.Now() < v.all.dueAt(v.name) {
		return
	}
	slots := v.client.Slots()
	var tablets []uint32
	streams := map[uint32][][]byte{}
	for _, key := range v.visitor.Streams {
		tablet := slots.TabletOf(v.client.Database, key)
		if streams[tablet] == nil {
			tablets = append(tablets, tablet)
		}
		streams[tablet] = append(streams[tablet], key)
	}
	var writes []*request.Request
	for _, tablet := range tablets {
		for some := range slices.Chunk(streams[tablet], maxVisited) {
			own, _ := request.Clone([]request.Command{v.client.Command(v.visitor.Visit(some))}) // the request may outlast the command
			r := fanout.AboutKeys(slots, tablet, true, own[0])
			r.Owner, writes = v, append(writes, r)
		}
	}
	v.done()
	v.open.Store(int32(len(writes)))
	v.client.Submit(writes)
}

// Ended implements request.Owner.
func (v *visit) Ended(*request.Request) {
	if v.open.Add(-1) == 0 {
		v.client.Wake()
	}
}
