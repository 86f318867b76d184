package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// The tests in this file run one job at two sizes, and compare the work of the whole cluster. They must not run in parallel with others,
// whose allocations would count.

// countingDisk counts the reads of the present state.
type countingDisk struct {
	Disk
	reads *atomic.Uint64
}

func (d countingDisk) Get(key []byte) ([]byte, error) {
	d.reads.Add(1)
	return d.Disk.Get(key)
}

func (d countingDisk) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return d.Disk.Scan(lower, upper, func(key, value []byte) bool {
		d.reads.Add(1)
		return fn(key, value)
	})
}

func (d countingDisk) Tear(survives func(unsynced int) (whole, logs int)) Disk {
	return countingDisk{d.Disk.Tear(survives), d.reads}
}

// bench is a cluster of three nodes whose work is counted, with clients at one of them.
type bench struct {
	*World
	t       *testing.T
	at      *Machine
	reads   atomic.Uint64
	chance  *rand.Rand
	served  int // commands that have waited and got data
	visitor blocking.Consumers
}

func newBench(t *testing.T, tablets int, atLeader bool) *bench {
	b := &bench{t: t, chance: rand.New(rand.NewPCG(1, 1))}
	b.World = New(Config{Seed: 1, Tablets: tablets, Quiet: true, Unchecked: true, NewDisk: func() Disk { return countingDisk{NewDisk(), &b.reads} }})
	b.gather(0)
	first := b.Found()
	b.Add().Join(first)
	b.Add().Join(first)
	for b.Unsettled() != "" && b.now < time.Minute {
		b.Run(100 * ms)
	}
	if b.at = b.Leader(0); !atLeader {
		b.at = b.Follower(0)
	}
	return b
}

// measures names the counts of bench.work.
var measures = [...]string{"reads of the stores", "bytes between the nodes", "allocated bytes"}

func (b *bench) work() [len(measures)]uint64 {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return [...]uint64{b.reads.Load(), b.Traffic().Bytes, memory.TotalAlloc}
}

// do executes a pipeline in database 0, and returns its replies.
func (b *bench) do(commands ...[]string) []string {
	p := b.at.Plan(commands)
	p.Send()
	b.Until(time.Minute, p.Over)
	if len(p.Replies) != len(commands) || slices.ContainsFunc(p.Replies, func(reply string) bool { return strings.HasPrefix(reply, "-") }) {
		b.t.Fatalf("%s answers %.200q", commands[0][0], p.Replies)
	}
	return p.Replies
}

// each executes a command for each key, which replaces the word KEY.
func (b *bench) each(keys []string, line string) []string {
	var commands [][]string
	for _, key := range keys {
		commands = append(commands, strings.Fields(strings.ReplaceAll(line, "KEY", key)))
	}
	return b.do(commands...)
}

// loop starts a client that sends one waiting command after the other.
func (b *bench) loop(timeout time.Duration, next func() []string) {
	taker := blocking.Taker{Consumers: &b.visitor}
	b.at.execute(func(c *fanout.Client) {
		for {
			switch _, err := taker.Take(c, plainSession{}, toBytes(next()), timeout); {
			case err == nil:
				b.served++
			case !errors.Is(err, blocking.ErrTimeout):
				b.t.Errorf("a command that waits fails: %v", err)
				return
			}
		}
	}, func(bool) {})
}

// feed executes a command for a random key, as often as there are jobs, and waits each time until as many clients have got data.
func (b *bench) feed(jobs, clients int, keys []string, line string) {
	b.Run(20 * ms)
	for range jobs {
		want := b.served + clients
		b.each(b.shuffled(keys)[:1], line)
		if !b.Until(500*ms, func() bool { return b.served == want }) {
			b.t.Fatalf("after %s, %d commands have got data; want %d", line, b.served, want)
		}
	}
}

func (b *bench) shuffled(keys []string) []string {
	keys = slices.Clone(keys)
	b.chance.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	return keys
}

// numbered returns n names of the same length.
func numbered(prefix string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("%s%05d", prefix, i))
	}
	return names
}

// expand returns the words of a line. N stands for the number of keys, and a word with commas or KEY is repeated for each key.
func expand(line string, keys []string) (args []string) {
	for _, word := range strings.Fields(line) {
		switch {
		case word == "N":
			args = append(args, fmt.Sprint(len(keys)))
		case strings.Contains(word, "KEY"), strings.Contains(word, ","):
			for _, key := range keys {
				args = append(args, strings.FieldsFunc(strings.ReplaceAll(word, "KEY", key), func(r rune) bool { return r == ',' })...)
			}
		default:
			args = append(args, word)
		}
	}
	return args
}

// inProportion runs a job with n and with ten times n, with one tablet and several, at the leader of tablet 0 and at another node. prepare,
// which may be nil, is not counted.
func inProportion(t *testing.T, name string, n int, prepare, job func(b *bench, n int)) {
	const limit = 15 // slices and maps grow in steps
	type layout struct {
		tablets  int
		atLeader bool
	}
	for _, l := range short.First(1, []layout{{1, false}, {1, true}, {4, false}, {4, true}}) {
		t.Run(fmt.Sprintf("%s/%+v", name, l), func(t *testing.T) {
			var work [2][len(measures)]uint64
			for i, size := range []int{n, 10 * n} {
				b := newBench(t, l.tablets, l.atLeader)
				defer b.Close()
				if prepare != nil {
					prepare(b, size)
				}
				before := b.work()
				job(b, size)
				for m, after := range b.work() {
					work[i][m] = after - before[m]
				}
			}
			for m, measure := range measures {
				few, many := work[0][m], work[1][m]
				if t.Logf("%s: %d and %d", measure, few, many); many > limit*few {
					t.Errorf("with %d in place of %d, the %s grow from %d to %d", 10*n, n, measure, few, many)
				}
			}
		})
	}
}

// Sidekiq shuffles its queues for each BRPOP, and Celery rotates them. A node must keep up with many such workers, and with many queues.
func TestWaitingWorkersCostInProportion(t *testing.T) {
	for _, kind := range []struct{ wait, add string }{
		{"BRPOP KEY 0", "LPUSH KEY job"},
		{"BZMPOP 0 N KEY MIN", "ZADD KEY 1 job"},
	} {
		work := func(b *bench, workers, queues, jobs int) {
			keys := numbered("queue", queues)
			for range workers {
				b.loop(0, func() []string { return expand(kind.wait, b.shuffled(keys)) })
			}
			b.feed(jobs, 1, keys, kind.add)
		}
		inProportion(t, "workers and jobs of "+kind.wait, 10, nil, func(b *bench, n int) { work(b, n, 12, n) })
		inProportion(t, "queues of "+kind.wait, 20, nil, func(b *bench, n int) { work(b, 5, n, 10) })
	}
	inProportion(t, "a burst of jobs", 20, nil, func(b *bench, n int) {
		keys := numbered("queue", 12)
		for range n {
			b.loop(0, func() []string { return expand("BRPOP KEY 0", b.shuffled(keys)) })
		}
		b.feed(1, n, keys, "LPUSH KEY"+strings.Repeat(" job", n))
	})
	inProportion(t, "idle clients", 30, nil, func(b *bench, n int) {
		for _, key := range numbered("queue", n) {
			b.loop(0, func() []string { return []string{"BLPOP", key, "shared", "0"} })
		}
		b.Run(12 * sec) // they ask again meanwhile
	})
}

// Consumers write to each of their streams while they wait. That must not stall a node with many streams, or with many consumers.
func TestConsumersCostInProportion(t *testing.T) {
	const add = "XADD KEY * f v"
	create := func(b *bench, n int) { b.each(numbered("stream", n), "XGROUP CREATE KEY g $ MKSTREAM") }
	consume := func(b *bench, consumers, streams int, timeout time.Duration) (keys []string) {
		keys = numbered("stream", streams)
		for _, name := range numbered("consumer", consumers) {
			b.loop(timeout, func() []string { return expand("XREADGROUP GROUP g "+name+" BLOCK 0 STREAMS KEY >,", b.shuffled(keys)) })
		}
		return keys
	}
	inProportion(t, "streams of idle consumers", 30, create, func(b *bench, n int) {
		consume(b, 2, n, sec)
		b.Run(3 * sec)
	})
	inProportion(t, "streams of busy consumers", 20, create, func(b *bench, n int) { b.feed(5, 1, consume(b, 2, n, 0), add) })
	large := func(b *bench, _ int) { // the coordinator fetches a stream below 32 KiB whole, with all its consumers
		b.each(numbered("stream", 10), "XADD KEY * f "+strings.Repeat("v", 32<<10))
		create(b, 10)
	}
	inProportion(t, "consumers and entries", 10, large, func(b *bench, n int) { b.feed(n, 1, consume(b, n, 10, 0), add) })
	inProportion(t, "groups", 10, func(b *bench, n int) { b.each(numbered("group", n), "XGROUP CREATE stream KEY $ MKSTREAM") }, func(b *bench, n int) {
		for _, group := range numbered("group", n) {
			b.loop(0, func() []string { return strings.Fields("XREADGROUP GROUP " + group + " c BLOCK 0 STREAMS stream >") })
		}
		b.feed(3, n, []string{"stream"}, add)
	})
	inProportion(t, "readers", 20, nil, func(b *bench, n int) {
		for _, own := range numbered("own", n) {
			b.loop(0, func() []string { return expand("XREAD BLOCK 0 STREAMS KEY $,", []string{own, "stream"}) })
		}
		b.feed(1, n, []string{"stream"}, add)
	})
}

// A consumer that polls many streams in a changing order appears in each of them, and writes to them only once in two seconds.
func TestAConsumerVisitsItsStreamsTogether(t *testing.T) {
	b, keys := newBench(t, 2, false), numbered("stream", 600)
	defer b.Close()
	b.each(keys, "XGROUP CREATE KEY g $ MKSTREAM")
	b.loop(100*ms, func() []string { return expand("XREADGROUP GROUP g c BLOCK 100 STREAMS KEY >,", b.shuffled(keys)) })
	b.Run(500 * ms)
	g := b.Leader(0).Core().Replica(0)
	visited := g.Applied()
	if b.Run(sec); g.Applied() != visited {
		t.Errorf("polls within two seconds of the first one take %d entries", g.Applied()-visited)
	}
	for i, reply := range b.each(keys, "XINFO CONSUMERS KEY g") {
		if !strings.Contains(reply, bulk("c")) {
			t.Fatalf("the consumers of %s are %q", keys[i], reply)
		}
	}
}

// Programs pass thousands of keys to one command.
func TestKeysOfACommandCostInProportion(t *testing.T) {
	for _, c := range []struct {
		fill  string
		lines []string
	}{
		{"SET KEY 1", []string{"MGET KEY", "MSET KEY,2", "MSETNX KEY,3", "EXISTS KEY", "TOUCH KEY", "BITOP OR all KEY", "DEL KEY"}},
		{"SADD KEY KEY both", []string{"SUNION KEY", "SINTERCARD N KEY", "SDIFFSTORE all KEY", "ZUNIONSTORE all N KEY", "ZINTER N KEY", "UNLINK KEY"}},
		{"XADD KEY 1 f v", []string{"XREAD STREAMS KEY 0,"}},
		{"EXISTS KEY", []string{"LMPOP N KEY LEFT", "ZMPOP N KEY MIN", "PFCOUNT KEY"}},
	} {
		for _, line := range c.lines {
			inProportion(t, line, 100, func(b *bench, n int) { b.each(numbered("key", n), c.fill) },
				func(b *bench, n int) { b.do(expand(line, numbered("key", n))) })
		}
	}
}

// Thousands of clients subscribe at once when a node returns, and each gets its messages.
func TestSubscribersCostInProportion(t *testing.T) {
	for kind, suffix := range map[pubsub.Kind]string{pubsub.Channel: "", pubsub.Pattern: "*"} {
		inProportion(t, "channel"+suffix, 100, nil, func(b *bench, n int) {
			publisher, open := b.machines[(b.at.index+1)%len(b.machines)].proc, 0
			awaited := func() *promptly { open++; return &promptly{then: func() { open-- }} }
			settle := func() {
				if !b.Until(sec, func() bool { return open == 0 }) {
					b.t.Fatalf("%d clients have no reply", open)
				}
			}
			names := numbered("channel", n)
			for _, name := range names {
				b.at.proc.publishing(func(h *pubsub.Hub) {
					number, _ := h.Subscribe([]pubsub.Topic{{Kind: kind, Name: name + suffix}})
					h.Await(&pubsub.Wait{Owner: awaited()}, number)
				})
			}
			settle()
			b.audience.listeners = []*listener{{at: b.at.proc, topic: pubsub.Topic{Kind: pubsub.Pattern, Name: "*"}}} // expects the messages
			for _, name := range names {
				publisher.publishing(func(h *pubsub.Hub) {
					m := pubsub.Message{Channel: []byte(name), Payload: []byte("0 0"), Patterns: h.Candidates(nil, []byte(name))}
					if !h.Publish(&pubsub.Publication{Message: m, Owner: awaited()}) {
						b.t.Fatalf("no node gets the message to %s", name)
					}
				})
			}
			settle()
			for _, name := range names {
				b.at.proc.publishing(func(h *pubsub.Hub) { h.Unsubscribe([]pubsub.Topic{{Kind: kind, Name: name + suffix}}) })
			}
			b.Run(10 * ms)
		})
	}
}
