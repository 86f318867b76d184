package sim

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/hot"
)

// Popular is a set of clients that read a few keys very often at the level stale, and write them now and then. It checks the
// answers of copies (package hot):
//   - a copy has every increment that was acknowledged longer ago than the read's age;
//   - a copy returns no string and no field of a hash after its expiry.
type Popular struct {
	// Copied counts the reads that copies have answered, for each key.
	Copied map[string]int

	w    *World
	keys map[*Process]*hot.Keys
	// counted holds the acknowledged values of the counter, and stored the moments at which values with a TTL were acknowledged.
	counted []acknowledged
	stored  map[int]time.Duration
	values  int
}

const (
	popularCounter, popularString, popularHash = "popular:counter", "popular:string", "popular:hash"
	// The TTL is shorter than the age of the reads of these keys, and the pause between their writes mostly longer than both.
	popularTTL   = 300 * time.Millisecond
	popularThink = 3 * time.Millisecond
)

// ReadPopular starts the clients. They choose any node for each request.
func (w *World) ReadPopular() *Popular {
	p := &Popular{Copied: map[string]int{}, w: w, keys: map[*Process]*hot.Keys{}, stored: map[int]time.Duration{}}
	p.repeat("reader", popularThink, p.read)
	p.repeat("counter", 30*time.Millisecond, p.count)
	p.repeat("writer", popularTTL, p.store)
	return p
}

// repeat lets a client act again and again, after pauses with a mean length.
func (p *Popular) repeat(name string, pause time.Duration, act func(*Machine, *rand.Rand)) {
	chance := p.w.generator("%s of popular keys", name)
	var again func()
	again = func() {
		if m := p.w.serving(chance); m != nil {
			act(m, chance)
		}
		p.w.after(between(chance, 0, 2*pause), again)
	}
	again()
}

func (p *Popular) count(m *Machine, _ *rand.Rand) {
	m.AskAll(func(c *Call) {
		if c.OK() {
			p.counted = append(p.counted, acknowledged{p.w.now, counterValue(c.Reply())})
		}
	}, [][]string{{"INCR", popularCounter}})
}

func (p *Popular) store(m *Machine, chance *rand.Rand) {
	p.values++
	n, ttl := p.values, strconv.FormatInt(popularTTL.Milliseconds(), 10)
	args := []string{"SET", popularString, strconv.Itoa(n), "PX", ttl}
	if chance.IntN(2) == 0 {
		args = []string{"HSETEX", popularHash, "PX", ttl, "FIELDS", "1", "f", strconv.Itoa(n)}
	}
	m.AskAll(func(c *Call) {
		if c.OK() {
			p.stored[n] = p.w.now
		}
	}, [][]string{args})
}

func (p *Popular) read(m *Machine, chance *rand.Rand) {
	args, age := []string{"GET", popularCounter}, between(chance, staleAge/10, staleAge)
	switch chance.IntN(3) {
	case 0:
		args, age = []string{"GET", popularString}, 5*staleAge
	case 1:
		args, age = []string{"HGET", popularHash, "f"}, 5*staleAge
	}
	reply, ok := p.Read(m, age, args...)
	if !ok {
		return
	}
	key, v := args[1], counterValue(reply)
	p.Copied[key]++
	if key != popularCounter {
		if at, known := p.stored[v]; known && p.w.now > at+popularTTL+popularTTL/8 { // a tablet's time may run slowly
			p.w.violateKey(key, "a copy at %s returns %d, which has expired %v ago", m.Name(), v, p.w.now-at-popularTTL)
		}
		return
	}
	for _, a := range p.counted {
		if a.value > v && a.at < p.w.now-age-age/20 { // a clock may run slowly
			p.w.violateKey(key, "a copy at %s returns %d at the age %v, and %d was acknowledged %v ago", m.Name(), v, age, a.value, p.w.now-a.at)
			return
		}
	}
}

// Read offers a read at the level stale to the copies of a machine's node, as a session does. Each read is a sample.
func (p *Popular) Read(m *Machine, age time.Duration, args ...string) (reply string, ok bool) {
	proc := m.proc
	if proc == nil || proc.paused || proc.core.Slots() == nil {
		return "", false
	}
	keys := p.keys[proc]
	if keys == nil {
		keys = hot.New(hot.Config{MaxBytes: 8 << 20, MaxValue: 1 << 20}, hotHost{proc})
		p.keys[proc] = keys
	}
	cmd := Command(args...)
	keys.Count(cmd.Database, cmd.Spec, cmd.Args)
	out, ok := keys.Read(nil, &cmd, age)
	return string(out), ok
}

// Copies returns a Popular without clients, for tests that call Read themselves.
func (w *World) Copies() *Popular { return &Popular{w: w, keys: map[*Process]*hot.Keys{}} }

// hotHost implements hot.Host.
type hotHost struct{ p *Process }

func (h hotHost) Now() time.Duration       { return h.p.m.now().Mono }
func (h hotHost) Format() format.Number    { return h.p.core.Format() }
func (h hotHost) Slots() *slot.Map         { return h.p.core.Slots() }
func (h hotHost) HasReplica(t uint32) bool { return h.p.core.HasReplica(t) }

func (h hotHost) Submit(reqs []*request.Request) { h.p.post(func() { h.p.driver.Submit(reqs) }) }
