package coordinator

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

const (
	// windowLength is the time over which rates are measured.
	windowLength = 5 * time.Second
	// In a window, maxPrefixes prefixes of at most maxPrefix bytes are counted. Stats has the first topPrefixes of them.
	maxPrefixes = 1024
	maxPrefix   = 64
	topPrefixes = 5
)

// Stats describes the work of the coordinators on this node.
type Stats struct {
	// Commands and Batches count what was committed. Passes counts the evaluations.
	Commands, Batches, Passes uint64
	// Conflicts counts the batches that were repeated because their data had changed, and Timeouts those that a tablet has not answered.
	Conflicts, Timeouts uint64
	// Divided counts the Commands that the tablets have evaluated, and Refused the divided batches that were given up.
	Divided, Refused uint64
	// Hits counts the lookups of the central batches.
	Hits statemachine.Hits
	// Waiting is the number of requests that are not answered yet.
	Waiting int
	Rates   Rates
}

func (s *Stats) retries() uint64 { return s.Conflicts + s.Timeouts + s.Refused }

// Rates are numbers per second in the latest window.
type Rates struct {
	Commands, Batches, Retries float64
	// Independent counts the Commands that would need no coordinator with independent pipelines.
	Independent float64
	// Unordered counts the Commands of divided batches that have used only one tablet.
	Unordered float64
	// Parallel counts those of them that would need no coordinator with parallel pipelines.
	Parallel float64
	// Prefixes holds the busiest prefixes, the busiest one first.
	Prefixes []PrefixRate
}

// PrefixRate counts the commands whose first key has a prefix. It ends with the first colon, or else is the whole key.
type PrefixRate struct {
	Prefix   string
	Commands float64
}

// window is the measurement of the next Rates.
type window struct {
	since    time.Duration
	before   Stats
	prefixes map[string]*int

	unordered   int
	parallel    int
	independent int
	confined    map[script.Digest]bool // see command.Confined
}

// Stats returns the counts so far.
func (c *Coordinator) Stats() Stats {
	c.measure()
	s := c.stats
	s.Waiting = len(c.requests)
	return s
}

// count counts committed commands.
func (c *Coordinator) count(commands []request.Command) {
	c.measure()
	c.stats.Commands += uint64(len(commands))
	w := &c.window
	for i := range commands {
		commands[i].EachKey(func(_ uint8, key []byte) bool {
			key = key[:min(len(key), maxPrefix)]
			if colon := bytes.IndexByte(key, ':'); colon >= 0 {
				key = key[:colon+1]
			}
			if n := w.prefixes[string(key)]; n != nil {
				*n++
			} else if len(w.prefixes) < maxPrefixes {
				w.prefixes[string(key)] = new(1)
			}
			return false
		})
	}
}

// measure ends the window if it has lasted long enough.
func (c *Coordinator) measure() {
	w, s := &c.window, &c.stats
	took := (c.node.Now - w.since).Seconds()
	if w.prefixes != nil && took < windowLength.Seconds() {
		return
	}
	took = max(took, windowLength.Seconds())
	r := Rates{
		Commands: float64(s.Commands-w.before.Commands) / took, Batches: float64(s.Batches-w.before.Batches) / took,
		Retries: float64(s.retries()-w.before.retries()) / took, Independent: float64(w.independent) / took,
		Unordered: float64(w.unordered) / took, Parallel: float64(w.parallel) / took,
	}
	for prefix, n := range w.prefixes {
		r.Prefixes = append(r.Prefixes, PrefixRate{prefix, float64(*n) / took})
	}
	slices.SortFunc(r.Prefixes, func(a, b PrefixRate) int {
		return cmp.Or(cmp.Compare(b.Commands, a.Commands), cmp.Compare(a.Prefix, b.Prefix))
	})
	r.Prefixes = r.Prefixes[:min(len(r.Prefixes), topPrefixes)]
	s.Rates = r
	*w = window{since: c.node.Now, before: *s, prefixes: map[string]*int{}, confined: map[script.Digest]bool{}}
}
