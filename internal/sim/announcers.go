package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/watching"
)

const (
	// Each counter is a key with this prefix, and the channel of the same name has its values.
	counterPrefix = "count:"
	counters      = 3
	// announceScript increments its keys, and publishes their values.
	announceScript = "local r = {} for i, k in ipairs(KEYS) do r[i] = redis.call('INCR', k) redis.call('PUBLISH', k, r[i]) end return r"
)

// plannedFaults are the faults in which no message may be lost or overtaken.
var plannedFaults = []string{"none", "divide", "relocate", "gather", "join"}

// announcers are clients that increment shared counters and publish each value, in scripts and transactions on one tablet or on several.
// Each node has a subscriber of all counters. No subscriber may get a value twice. If the world has only plannedFaults, it must get
// the values in their order, each before the reply to its write, and EXEC must count it.
type announcers struct {
	w       *World
	think   time.Duration
	planned bool
	stopped bool
	busy    int
	readers []*reader
	tokens  int
	// values has the counter's value for each token that a transaction has published in its place, if EXEC had a reply.
	values map[string]int64
	// announced counts the writes with a reply.
	announced int
	// acknowledged holds the messages of these writes.
	acknowledged []announcement
}

// reader is the subscriber at one process.
type reader struct {
	at        *Process
	confirmed bool
	got       []announcement
	has       map[announcement]bool
}

type announcement struct{ counter, payload string }

func counterKey(i int) string { return counterPrefix + strconv.Itoa(i%counters) }

func isAnnouncement(m *pubsub.Message) bool {
	return strings.HasPrefix(string(m.Channel), counterPrefix)
}

// announce starts the subscribers and the clients.
func (w *World) announce(clients int, think time.Duration, faults []string) *announcers {
	a := &announcers{w: w, think: think, values: map[string]int64{}}
	a.planned = !slices.ContainsFunc(faults, func(kind string) bool { return !slices.Contains(plannedFaults, kind) })
	w.audience.announcers, w.PublishLag = a, 20*ms
	a.subscribe()
	for i := range clients {
		a.pause(w.generator("announcer %d", i))
	}
	return a
}

// subscribe gives each node that has none a subscriber, again and again.
func (a *announcers) subscribe() {
	for _, m := range a.w.Running() {
		if m.proc.core.Slots() == nil || a.readerAt(m.proc) != nil {
			continue
		}
		r := &reader{at: m.proc, has: map[announcement]bool{}}
		a.readers = append(a.readers, r)
		var topics []pubsub.Topic
		for i := range counters {
			topics = append(topics, pubsub.Topic{Kind: pubsub.Channel, Name: counterKey(i)})
		}
		r.at.publishing(func(h *pubsub.Hub) {
			number, _ := h.Subscribe(topics) // they are few
			h.Await(&pubsub.Wait{Owner: a.w.audience.within(r.at, "SUBSCRIBE", func() { r.confirmed = true })}, number)
		})
	}
	if !a.stopped {
		a.w.after(500*ms, a.subscribe)
	}
}

func (a *announcers) readerAt(p *Process) *reader {
	for _, r := range a.readers {
		if r.at == p {
			return r
		}
	}
	return nil
}

// deliver gives a message to the subscriber at a process, and returns the number of its subscribers.
func (a *announcers) deliver(p *Process, m *pubsub.Message) (clients int) {
	r, x := a.readerAt(p), announcement{string(m.Channel), string(m.Payload)}
	if m.Stamp != nil && !p.messages.seen.Admit(m.Stamp) || r == nil {
		return 0
	}
	if r.has[x] {
		a.w.violate("a subscriber at %s gets %s of %s twice", p.m.Name(), x.payload, x.counter)
	}
	r.got, r.has[x] = append(r.got, x), true
	return 1
}

func (a *announcers) pause(chance *rand.Rand) {
	a.w.after(between(chance, 0, 2*a.think), func() {
		m := a.w.serving(chance)
		switch {
		case a.stopped:
		case m == nil:
			a.pause(chance)
		default:
			a.write(m, chance)
		}
	})
}

// write increments one counter or two, and checks the reply.
func (a *announcers) write(m *Machine, chance *rand.Rand) {
	first := chance.IntN(counters)
	keys := []string{counterKey(first), counterKey(first + 1)}[:1+chance.IntN(3)/2]
	var tokens []string // nil for a script
	var commands [][]string
	var q *Pipeline
	if chance.IntN(2) == 0 {
		commands = [][]string{append([]string{"EVAL", announceScript, strconv.Itoa(len(keys))}, keys...)}
		q = m.Plan(commands)
	} else {
		commands = [][]string{{"MULTI"}}
		for _, key := range keys {
			a.tokens++
			tokens = append(tokens, fmt.Sprint("token", a.tokens))
			commands = append(commands, []string{"INCR", key}, []string{"PUBLISH", key, tokens[len(tokens)-1]})
		}
		q = m.planExec(append(commands, []string{"EXEC"}), new(watching.Keys))
	}
	confirmed := slices.DeleteFunc(slices.Clone(a.readers), func(r *reader) bool { return !r.confirmed })
	a.busy++
	a.w.awaitReplies(q, commands, func(replies []string) {
		a.busy--
		if replies != nil {
			a.judge(replies[0], keys, tokens, confirmed)
		}
		a.pause(chance)
	})
}

// judge checks the reply to a write. confirmed are the subscribers from before it.
func (a *announcers) judge(reply string, keys, tokens []string, confirmed []*reader) {
	v, _, _ := resp.Parse([]byte(reply)) // the plan has built it
	if len(v.Elems) != len(keys)+len(tokens) {
		if !strings.HasPrefix(reply, "-") || !isTransient(fanout.Refusal(reply[1:])) {
			a.w.violate("a write that publishes answers %q", reply)
		}
		return
	}
	a.announced++
	for i, key := range keys {
		x := announcement{counter: key}
		if tokens == nil {
			value, _ := v.Elems[i].Int()
			x.payload = strconv.FormatInt(value, 10)
		} else {
			x.payload = tokens[i]
			a.values[x.payload], _ = v.Elems[2*i].Int()
			if n, _ := v.Elems[2*i+1].Int(); int(n) > len(a.readers) || a.planned && int(n) < len(confirmed) {
				a.w.violate("EXEC counts %d subscribers, want %d to %d", n, len(confirmed), len(a.readers))
			}
		}
		a.acknowledged = append(a.acknowledged, x)
		if i := slices.IndexFunc(confirmed, func(r *reader) bool { return !r.has[x] }); i >= 0 && a.planned {
			a.w.violate("a write has its reply before the subscriber at %s has %s of %s", confirmed[i].at.m.Name(), x.payload, key)
		}
	}
}

// check stops the clients, and checks the order of the messages.
func (a *announcers) check() {
	a.stopped = true
	a.w.Until(time.Minute, func() bool { return a.busy == 0 })
	if a.planned {
		a.checkOrder()
	}
}

func (a *announcers) checkOrder() {
	for _, r := range a.readers {
		latest := map[string]int64{}
		for _, x := range r.got {
			value, known := a.values[x.payload]
			if !known {
				value, known = resp.ParseInt([]byte(x.payload))
			}
			if known && value <= latest[x.counter] {
				a.w.violate("a subscriber at %s gets %d of %s after %d", r.at.m.Name(), value, x.counter, latest[x.counter])
				return
			}
			latest[x.counter] = max(latest[x.counter], value)
		}
	}
}
