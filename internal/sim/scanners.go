package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/allkeys"
	"github.com/quorddb/quord/internal/serving/fanout"
)

const (
	// The stock is written before the faults, and never again. Nothing else is in its database.
	stockDatabase, stockPrefix, stockSize = 5, "stock:", 60
	// One client fills and flushes the scratch database.
	scratchDatabase = 6
	// keysBound is the size of the longest reply to KEYS, in bytes.
	keysBound = 64 << 20
)

// Scanners are clients of the commands on all keys. They know the keys of their database, and so the right reply to each SCAN, KEYS, DBSIZE
// and RANDOMKEY, whatever the cluster does meanwhile.
type Scanners struct {
	// Checked counts the replies that were checked, and Moving those of them that have ended during a move.
	Checked, Moving int

	w       *World
	think   time.Duration
	stocked int
	workers *Workers   // nil until the stock is written
	faults  func() int // returns the number of faults so far
	scratch int        // keys that may be in the scratch database
	stopped bool
	settled time.Duration // a command that begins later must not fail; 0 while there are faults
}

// Scanners writes the stock, and then starts clients. Each pauses for think between two commands, on average. faults returns the number of faults so far.
func (w *World) Scanners(clients int, think time.Duration, faults func() int) *Scanners {
	s, chance := &Scanners{w: w, think: think, faults: faults}, w.generator("the stock")
	var store func(i int)
	store = func(i int) {
		w.set(chance, stockDatabase, fmt.Sprint(stockPrefix, i), "1", func(ok bool) {
			if !ok {
				store(i)
			} else if s.stocked++; s.stocked == stockSize {
				for i := range clients {
					s.read(w.generator("scanner %d", i))
				}
				s.flush(w.generator("the flusher"))
				s.queueJobs(clients, w.generator("the jobs"))
				s.waitForReplicas(w.generator("WAIT"))
			}
		})
	}
	for i := range stockSize {
		store(i)
	}
	return s
}

// set writes a key through any node. It calls then with whether the write is acknowledged.
func (w *World) set(chance *rand.Rand, database uint8, key, value string, then func(ok bool)) {
	m := w.serving(chance)
	if m == nil {
		w.after(100*ms, func() { then(false) })
		return
	}
	cmd := Command("SET", key, value)
	cmd.Database = database
	m.sendCommands(&Call{then: func(c *Call) { then(c.OK() && c.Reply() == "+OK\r\n") }}, []request.Command{cmd})
}

// ask executes a command through any node after a pause, and calls then with whether it has succeeded. After Stop it does neither.
func (s *Scanners) ask(chance *rand.Rand, database uint8, command func(c *fanout.Client, p *Process) error, then func(ok bool)) {
	w, think := s.w, s.think
	if m := w.serving(chance); m != nil && m.proc.core.Slots().Layout().IsMoving() {
		think = ms // each step of a move takes only a moment
	}
	w.after(between(chance, 0, 2*think), func() {
		if s.stopped {
			return
		}
		m := w.serving(chance)
		if m == nil {
			then(false)
			return
		}
		var err error
		p, begun := m.proc, w.now
		m.execute(func(c *fanout.Client) {
			c.Database = database
			if err = command(c, p); err == nil {
				s.count(c)
			}
		}, func(ended bool) {
			if err != nil && (!isTransient(err) || s.settled > 0 && begun >= s.settled) {
				w.violate("a command on many tablets fails: %v", err)
			}
			then(ended && err == nil)
		})
	})
}

func (s *Scanners) count(h fanout.Host) {
	if s.Checked++; h.Slots().Layout().IsMoving() {
		s.Moving++
	}
}

// isTransient reports whether an error may be the effect of a fault.
func isTransient(err error) bool {
	word, _, _ := strings.Cut(err.Error(), " ")
	return word == "TRYAGAIN" || word == "CLUSTERDOWN" || word == "UNCERTAIN" || word == "OOM"
}

// read sends one of the reads, checks its reply, and begins again.
func (s *Scanners) read(chance *rand.Rand) {
	again := func(bool) { s.read(chance) }
	switch chance.IntN(8) {
	case 0:
		o := eval.ScanOptions{Count: 1 + chance.Int64N(stockSize)}
		s.w.scan(chance, stockDatabase, o, func() bool { return s.stopped }, func(found map[string]int) {
			s.Checked++
			s.checkStock("SCAN", found)
			s.read(chance)
		})
	case 1, 2:
		s.ask(chance, stockDatabase, s.keys, again)
	case 3, 4:
		s.ask(chance, stockDatabase, s.randomKey, again)
	default:
		s.ask(chance, stockDatabase, s.size, again)
	}
}

func (s *Scanners) keys(c *fanout.Client, _ *Process) error {
	list, err := allkeys.Keys(c, []byte("*"), keysBound)
	if err != nil {
		return err
	}
	found := map[string]int{}
	if countKeys(found, list); len(found) != list.N {
		s.w.violate("KEYS answers %d keys, of which %d are distinct", list.N, len(found))
	}
	s.checkStock("KEYS", found)
	return nil
}

func (s *Scanners) checkStock(name string, found map[string]int) {
	for i := range stockSize {
		if key := fmt.Sprint(stockPrefix, i); found[key] == 0 {
			s.w.violate("%s has missed the key %s, and finds %d keys for a database with %d keys", name, key, len(found), stockSize)
			return
		}
	}
	if len(found) != stockSize {
		s.w.violate("%s finds %d keys for a database with %d keys", name, len(found), stockSize)
	}
}

func (s *Scanners) size(c *fanout.Client, p *Process) error {
	n, err := allkeys.Size(c, &p.keyCounts)
	if err == nil && n != stockSize {
		s.w.violate("DBSIZE answers %d for a database with %d keys", n, stockSize)
	}
	return err
}

func (s *Scanners) randomKey(c *fanout.Client, p *Process) error {
	key, err := allkeys.RandomKey(c, &p.keyCounts)
	if err == nil && !strings.HasPrefix(string(key), stockPrefix) {
		s.w.violate("RANDOMKEY answers %q for a database with %d keys", key, stockSize)
	}
	return err
}

// flush writes some keys, flushes their database, checks that the acknowledged ones are gone, and begins again.
func (s *Scanners) flush(chance *rand.Rand) {
	const keys = 8
	var written []string
	check := func(c *fanout.Client, _ *Process) error {
		if err := allkeys.FlushDatabase(c); err != nil {
			return err
		}
		s.scratch -= len(written)
		list, err := allkeys.Keys(c, []byte("*"), keysBound)
		found := map[string]int{}
		countKeys(found, list)
		for _, key := range written {
			if found[key] > 0 {
				s.w.violate("FLUSHDB has left the key %s", key)
			}
		}
		return err
	}
	open := keys
	for range keys {
		s.scratch++
		key := fmt.Sprint("scratch:", chance.Uint64())
		s.w.set(chance, scratchDatabase, key, "1", func(ok bool) {
			if ok {
				written = append(written, key)
			}
			if open--; open == 0 {
				s.w.after(between(chance, 0, 2*sec), func() { s.ask(chance, scratchDatabase, check, func(bool) { s.flush(chance) }) })
			}
		})
	}
}

// Settled makes it a violation if a command fails that begins from now on.
func (s *Scanners) Settled() { s.settled = s.w.now }

// Check stops the clients and checks the jobs. It returns the number of keys that may be left. The cluster has to be settled.
func (s *Scanners) Check() (keys int) {
	s.stopped = true
	s.w.Run(2 * sec) // for the last writes, and for a promise to a worker that has died
	if s.workers == nil {
		s.w.violate("only %d of %d keys could be written", s.stocked, stockSize)
		return 0
	}
	s.workers.check()
	s.workers.Stop()
	s.checkScan()
	return stockSize + s.scratch + 1 // waitedKey
}

// checkScan requires that a SCAN comes to its end, because the clients repeat a call that fails.
func (s *Scanners) checkScan() {
	ended := false
	s.w.scan(s.w.generator("the last SCAN"), stockDatabase, eval.ScanOptions{Count: stockSize}, func() bool { return false }, func(found map[string]int) {
		ended = true
		s.checkStock("SCAN", found)
	})
	s.w.Until(time.Minute, func() bool { return ended })
	if !ended {
		s.w.violate("SCAN does not end on the settled cluster")
	}
}

// scan goes through a database with SCAN, each call through another node. Unless stopped ends it, it calls then with how often it has found
// each key.
func (w *World) scan(chance *rand.Rand, database uint8, o eval.ScanOptions, stopped func() bool, then func(found map[string]int)) {
	found, done := map[string]int{}, false
	call := func(c *fanout.Client) {
		c.Database = database
		next, keys, err := allkeys.Scan(c, o)
		if err != nil {
			if !isTransient(err) {
				w.violate("SCAN fails: %v", err)
			}
			return // the client repeats the call
		}
		countKeys(found, keys)
		o.Cursor, done = next, next == 0
	}
	var next func(bool)
	next = func(bool) {
		w.after(between(chance, ms, 10*ms), func() {
			switch m := w.serving(chance); {
			case stopped():
			case done:
				then(found)
			case m == nil:
				next(false)
			default:
				m.execute(call, next)
			}
		})
	}
	next(false)
}

func countKeys(found map[string]int, keys allkeys.List) {
	for range keys.N {
		var key []byte
		key, keys.Bulks, _ = resp.BulkAt(keys.Bulks) // a malformed key is an unexpected one
		found[string(key)]++
	}
}
