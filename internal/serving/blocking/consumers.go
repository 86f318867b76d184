package blocking

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/types/stream"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// In Redis, each XREADGROUP creates its consumer and resets its idle time, even if it finds nothing. Programs delete the consumers that
// look dead. Here a command that waits writes nothing, so it also sends a visit (stream.Visits). A consumer that polls does so
// only once in visitEvery.

const (
	visitEvery = 2 * time.Second
	// maxConsumers bounds the memory of Consumers in bytes. Each counts consumerBytes besides its names.
	maxConsumers, consumerBytes = 4 << 20, 64
)

// Consumers remembers when the consumers of a node have last been recorded. Any goroutine may use it. The zero value is ready to use.
type Consumers struct {
	mu    sync.Mutex
	due   map[string]time.Duration // guarded by mu: the time for the next visit
	bytes int                      // guarded by mu
}

func (c *Consumers) dueAt(name string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.due[name]
}

func (c *Consumers) recorded(name string, now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.due == nil || c.bytes > maxConsumers {
		c.due, c.bytes = map[string]time.Duration{}, 0
	}
	if c.due[name] == 0 {
		c.bytes += len(name) + consumerBytes
	}
	c.due[name] = now + visitEvery
}

// visit is the visit of one command.
type visit struct {
	client   *fanout.Client
	all      *Consumers
	name     string     // of the consumer with its group and streams
	commands [][][]byte // nil once the consumer is recorded, or if there is none
	open     atomic.Int32
}

func (v *visit) plan(c *fanout.Client, all *Consumers, args [][]byte) {
	if all == nil {
		return
	}
	v.client, v.all = c, all
	v.commands, v.name = stream.Visits(args)
	if v.commands != nil {
		v.name += string(rune(c.Database))
	}
}

// done notes that a write has recorded the consumer.
func (v *visit) done() {
	if v.commands != nil {
		v.all.recorded(v.name, v.client.Now())
		v.commands = nil
	}
}

// sendIfDue sends the visit if it is due, and does not wait for its end. Errors are left to the command itself.
func (v *visit) sendIfDue() {
	if v.commands == nil || v.client.Now() < v.all.dueAt(v.name) {
		return
	}
	slots := v.client.Slots()
	var writes []*request.Request
	for _, args := range v.commands {
		own, _ := request.Clone([]request.Command{v.client.Command(args)}) // the request may outlast the command
		tablet, _ := pipeline.TabletOf(slots, own[0])
		r := fanout.AboutKeys(slots, tablet, true, own[0])
		r.Owner, writes = v, append(writes, r)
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
