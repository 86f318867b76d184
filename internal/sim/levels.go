package sim

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// Levels is a set of clients that increment counters, and read them at all levels. It checks the promises:
//   - a session read returns no older value than any reply of the same node before, or of another node before it gave a session token;
//   - a stale read returns every value that was acknowledged longer ago than its age;
//   - a read at the leader or from a quorum returns every value that was acknowledged, or read at one of these levels, before it began.
type Levels struct {
	// Direct counts the reads that a node has answered from its own replica.
	Direct int
	// Carried counts the session tokens that a client has taken to another node.
	Carried int

	w        *World
	open     bool
	counters []*levelCounter
}

// levelCounter is one key.
type levelCounter struct {
	key string
	// seen is the highest value that any client of a machine has got.
	seen map[*Machine]int
	// latest is the highest value that was acknowledged or returned by a linearizable read.
	latest int
	// writes holds the acknowledged values and their moments, both ascending.
	writes []acknowledged
}

type acknowledged struct {
	at    time.Duration
	value int
}

const (
	// staleAge is the age of stale reads, and tolerance how much more it may be, because clocks may be too slow.
	staleAge  = time.Second
	tolerance = staleAge / 10
	// levelClients is the number of clients, and levelThink the mean pause of each.
	levelClients = 3
	// tokenEvery is the number of requests for each session token.
	tokenEvery = 8
	levelThink = 60 * time.Millisecond
)

// ReadLevels starts the clients. They choose any node for each request.
func (w *World) ReadLevels() *Levels {
	l := &Levels{w: w, open: true}
	w.levels = l
	for _, key := range []string{"{level}1", "{level}2", "level3"} { // two are always in one tablet
		l.counters = append(l.counters, &levelCounter{key: key, seen: map[*Machine]int{}})
	}
	for i := range levelClients {
		chance := w.generator("client %d of the levels", i)
		w.after(between(chance, 0, levelThink), func() { l.next(chance) })
	}
	return l
}

// next sends the next request of the client that has this generator.
func (l *Levels) next(chance *rand.Rand) {
	if !l.open {
		return
	}
	again := func() { l.w.after(between(chance, 0, 2*levelThink), func() { l.next(chance) }) }
	m := l.w.serving(chance)
	if m == nil {
		again()
		return
	}
	if chance.IntN(tokenEvery) == 0 {
		l.carryToken(m, l.w.serving(chance))
	}
	k := l.counters[chance.IntN(len(l.counters))]
	level, args := request.Level{}, []string{"INCR", k.key}
	switch chance.IntN(6) {
	case 0:
	case 5:
		args[0] = "GET"
	case 1:
		level, args = request.Level{Kind: request.Quorum, Replicas: uint8(3 * chance.IntN(2))}, []string{"GET", k.key}
	case 2:
		level, args = request.Level{Kind: request.Stale, Age: staleAge}, []string{"GET", k.key}
	default:
		level, args = request.Level{Kind: request.Session}, []string{"GET", k.key}
	}
	seen, latest, over := k.seen[m], k.latest, false
	end := func(c *Call) {
		if !over {
			over = true
			if c != nil && c.OK() && c.Reply()[0] != '-' { // too few replicas may have answered
				l.judge(k, m, c, seen, latest)
			}
			again()
		}
	}
	m.ask(level, end, [][]string{args})
	l.w.after(l.w.replyTimeout(), func() { end(nil) })
}

// judge checks a reply. seen and latest are those of the counter when the request began.
func (l *Levels) judge(k *levelCounter, m *Machine, c *Call, seen, latest int) {
	v := counterValue(c.Reply())
	if c.Direct() {
		l.Direct++
	}
	wanted := 0
	switch c.level.Kind {
	case request.Session:
		wanted = seen
	case request.Stale:
		for _, a := range k.writes {
			if a.at < c.Begun-staleAge-tolerance {
				wanted = a.value
			}
		}
	default:
		wanted = latest
		k.latest = max(k.latest, v)
	}
	if v < wanted {
		l.w.violateKey(k.key, "a read at %s returns %d at the level %s, after %d", m.Name(), v, c.level, wanted)
	}
	k.seen[m] = max(k.seen[m], v)
	if c.req.Write && (len(k.writes) == 0 || k.writes[len(k.writes)-1].value < v) {
		k.writes = append(k.writes, acknowledged{l.w.now, v})
		if len(k.writes) > 4096 {
			k.writes = append(k.writes[:0], k.writes[2048:]...)
		}
	}
}

// counterValue returns the number in a reply to INCR or GET, and 0 for a missing key.
func counterValue(reply string) int {
	digits := strings.TrimPrefix(reply, ":")
	if strings.HasPrefix(digits, "$") {
		_, digits, _ = strings.Cut(digits, "\n")
	}
	v, _ := strconv.Atoi(strings.TrimSpace(digits))
	return v
}
