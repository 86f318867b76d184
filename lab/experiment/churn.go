package experiment

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Churn measures lookups while nodes join and leave: ToN 2003, table III. As in the paper, joins and departures are
// Poisson processes with the given rate, and there is one lookup per second on average. A node stabilizes its successor
// and one finger every 15 to 45 seconds, an interval drawn once per node. Packet delays are exponential with a mean of
// 50 ms, and the timeout is 500 ms. The Quord preset uses the production intervals and 64 tokens per node on the same
// network.
//
// The experiment counts the nodes that answered, including the owner, and those that did not. A lookup that returns an
// error has failed. A lookup is wrong if a token accepts the key although, according to a global observer, another
// token owns it at that moment. The observer knows every departure and every completed join; a join is complete once
// the successor has adopted the new token as its predecessor. Lookups for fingers and joins are checked too.
type Churn struct {
	Preset     Preset
	Nodes      int
	Successors int
	Rate       float64 // joins per second, and departures per second
	Hours      float64 // virtual time
	Seed       uint64
}

// ChurnResult is the JSON output of Churn.
type ChurnResult struct {
	Hops           Spread  `json:"hops"`
	Timeouts       Lost    `json:"timeouts"`
	FailedPer10000 float64 `json:"failed_per_10000"`
	Wrong          int64   `json:"wrong"`
}

// ChurnRing is the result of one ring.
type ChurnRing struct {
	Hops, Timeouts         Counts
	Lookups, Failed, Wrong int64
	Joins, Departures      int64
}

// lookupsPerSecond is the rate of lookups in ToN 2003.
const lookupsPerSecond = 1.0

// Validate returns an error for the first invalid parameter.
func (c Churn) Validate() error {
	if most := c.mostRate(); !(c.Rate >= 0) || c.Rate > most {
		return fmt.Errorf("--rate %v: want 0 to %.3g for %d nodes, at which a node stays for %v in the mean: a ring that changes faster than it stabilizes shows nothing",
			c.Rate, most, c.Nodes, time.Duration(float64(c.Nodes)/most)*time.Second)
	}
	if !(c.Hours > 0) || c.Hours > 1000 {
		return fmt.Errorf("--hours %v: want more than 0, at most 1000", c.Hours)
	}
	return all(
		in("nodes", c.Nodes, 8, 1<<16), in("successors", c.Successors, 2, ring.MaxList),
		worldSize(c.Preset, c.Nodes, c.tokens(), c.Successors),
	)
}

// mostRate returns the maximum rate. At this rate nodes stay for ten rounds of stabilization of 30 seconds, or, with
// the production intervals, for the time that 64 tokens need to join.
func (c Churn) mostRate() float64 {
	if c.Preset == Quord {
		return float64(c.Nodes) / 60
	}
	return float64(c.Nodes) / 300
}

func (c Churn) tokens() int {
	if c.Preset == Quord {
		return QuordTokens
	}
	return 1
}

// churnWorld is the state of one run.
type churnWorld struct {
	*world
	Churn
	rng     *rand.Rand
	truth   []ring.Token              // tokens with a completed join, in ring order
	behind  map[ring.Token]ring.Token // predecessor of each token that joined or changed it during the run
	pending map[int]map[uint64]bool
	out     ChurnRing
	err     error
}

// Run measures one ring.
func (c Churn) Run(n int) (ChurnRing, error) {
	w := c.world(n)
	if err := w.begin(); err != nil {
		return w.out, err
	}
	w.run()
	return w.out, w.err
}

// world returns the world of one run, without rings.
func (c Churn) world(n int) *churnWorld {
	w := &churnWorld{
		world: &world{ticking: true}, Churn: c, rng: random(c.Seed, n),
		behind: map[ring.Token]ring.Token{}, pending: map[int]map[uint64]bool{},
	}
	w.delay = func(_, _ int) time.Duration {
		return time.Microsecond + time.Duration(w.rng.ExpFloat64()*float64(50*time.Millisecond))
	}
	w.tune, w.ended, w.told, w.spied = w.config, w.end, w.hear, w.judge
	return w
}

// begin constructs a converged ring.
func (w *churnWorld) begin() error {
	at, err := w.Preset.places(w.Nodes, w.tokens(), w.rng)
	if err != nil {
		return err
	}
	truth, err := w.settle(w.Preset.config(w.Successors), at, w.rng, nil)
	if err != nil {
		return err
	}
	w.truth = slices.Clone(truth.tokens)
	return nil
}

// run simulates the given number of hours.
func (w *churnWorld) run() {
	end := time.Duration(w.Hours * float64(time.Hour))
	join, leave, lookup := w.pause(w.Rate), w.pause(w.Rate), w.pause(lookupsPerSecond)
	for w.now < end && w.err == nil {
		at := min(join, leave, lookup, end)
		for w.step(at) {
		}
		w.now = at
		switch at {
		case lookup:
			w.lookUp()
			lookup = at + w.pause(lookupsPerSecond)
		case join:
			w.join()
			join = at + w.pause(w.Rate)
		case leave:
			w.leave()
			leave = at + w.pause(w.Rate)
		}
	}
	// Lookups in flight end by their deadlines.
	for w.err == nil && len(w.pending) > 0 && w.step(end+time.Hour) {
	}
}

// config sets the stabilization interval of each node in the Paper preset.
func (w *churnWorld) config(cfg *ring.Config) {
	if w.Preset == Quord {
		return
	}
	cfg.StabilizeEvery = 15*time.Second + time.Duration(w.rng.Int64N(int64(30*time.Second)))
	// By then every live node has checked its successor at least twice: once to detect its death, and once more to
	// learn of a token before the next successor that this one did not know earlier.
	cfg.Settle = 95 * time.Second
	cfg.LookupTimeout = 30 * time.Second
	cfg.DeadFor = cfg.StabilizeEvery
}

// pause returns the random time to the next event of a Poisson process.
func (w *churnWorld) pause(rate float64) time.Duration {
	if rate == 0 {
		return never / 2
	}
	return time.Duration(w.rng.ExpFloat64() / rate * float64(time.Second))
}

// anyone returns a random node of the ring.
func (w *churnWorld) anyone() int {
	t := w.truth[w.rng.IntN(len(w.truth))]
	return number(t.Node)
}

func (w *churnWorld) lookUp() {
	n := w.anyone()
	ticket := w.rings[n].Lookup(w.now, randomID(w.rng), ring.Iterative, 0)
	if w.pending[n] == nil {
		w.pending[n] = map[uint64]bool{}
	}
	w.pending[n][ticket] = true
	w.collect(n)
}

func (w *churnWorld) join() {
	ids := make([]ring.ID, w.tokens())
	for i := range ids {
		ids[i] = randomID(w.rng)
	}
	cfg := w.Preset.config(w.Successors)
	w.tune(&cfg)
	n := len(w.rings)
	r, err := ring.New(cfg, nodeID(n), ids, w.rng.Uint64())
	if err == nil {
		err = r.Join(w.now, []ident.NodeID{nodeID(w.anyone()), nodeID(w.anyone()), nodeID(w.anyone())})
	}
	if err != nil {
		w.err = fmt.Errorf("node %d joins: %w", n, err)
		return
	}
	w.out.Joins++
	w.put(n, r)
}

func (w *churnWorld) leave() {
	n := w.anyone()
	tokens := w.rings[n].State().Tokens
	w.rings[n].Leave(w.now)
	w.collect(n)
	w.rings[n] = nil
	w.out.Departures++
	delete(w.pending, n) // the node that waits for these lookups has left too
	w.truth = slices.DeleteFunc(w.truth, func(t ring.Token) bool { return t.Node == nodeID(n) })
	if len(w.truth) == 0 {
		w.err = fmt.Errorf("at %v the last node left", w.now)
		return
	}
	for _, t := range tokens {
		delete(w.behind, ring.Token{ID: t.ID, Node: nodeID(n)})
		i, _ := slices.BinarySearchFunc(w.truth, t.ID, byID)
		w.complete(w.truth[i%len(w.truth)]) // other tokens may now be direct predecessors of this one
	}
}

// hear records changes of predecessors.
func (w *churnWorld) hear(_ int, e ring.Event) {
	if e.Kind == ring.Joined || e.Kind == ring.PredecessorChange {
		w.behind[e.Token] = e.Peer
		w.complete(e.Token)
	}
}

// complete records the joins that are completed by the present predecessor of s. A join is complete once the token's
// true successor has adopted it as its predecessor. The true successor is the next token with a completed join,
// regardless of the new token's own pointer. There may be no event for the adoption: a joining token copies its
// predecessor from the member that admits it, and so may have the other new token as its predecessor from the
// beginning.
func (w *churnWorld) complete(s ring.Token) {
	if _, known := slices.BinarySearchFunc(w.truth, s.ID, byID); !known {
		return
	}
	for {
		t := w.behind[s]
		i, known := slices.BinarySearchFunc(w.truth, t.ID, byID)
		if known || !w.alive(number(t.Node)) || w.truth[i%len(w.truth)] != s {
			return
		}
		w.truth = slices.Insert(w.truth, i, t)
		s = t
	}
}

// judge checks the ownership whenever a token accepts a key.
func (w *churnWorld) judge(from, _ int, m *ring.Message) {
	if (m.Kind == ring.Route || m.Kind == ring.Found) && m.Verdict == ring.Owner {
		w.accepted(ring.Token{ID: m.From, Node: nodeID(from)}, m.Target)
	}
}

// owner returns the owner of an identifier according to the observer.
func (w *churnWorld) owner(id ring.ID) ring.Token {
	i, _ := slices.BinarySearchFunc(w.truth, id, byID)
	return w.truth[i%len(w.truth)]
}

func (w *churnWorld) accepted(by ring.Token, target ring.ID) {
	if w.owner(target) != by {
		w.out.Wrong++
	}
}

// end handles the result of a lookup.
func (w *churnWorld) end(n int, res ring.Result) {
	if !w.pending[n][res.Ticket] {
		return
	}
	delete(w.pending[n], res.Ticket)
	if len(w.pending[n]) == 0 {
		delete(w.pending, n)
	}
	w.out.Lookups++
	if res.Err != nil {
		w.out.Failed++
		return
	}
	if res.Owner.Node == nodeID(n) {
		w.accepted(res.Owner, res.Target)
	}
	w.out.Hops.Add(res.Hops)
	w.out.Timeouts.Add(res.Timeouts)
}

// Result combines the results of several rings.
func (c Churn) Result(rings []ChurnRing) ChurnResult {
	var sum ChurnRing
	for _, r := range rings {
		sum.Hops.Merge(r.Hops)
		sum.Timeouts.Merge(r.Timeouts)
		sum.Lookups += r.Lookups
		sum.Failed += r.Failed
		sum.Wrong += r.Wrong
	}
	return ChurnResult{
		Hops: sum.Hops.Spread(), Timeouts: sum.Timeouts.lost(),
		FailedPer10000: round(1e4*float64(sum.Failed)/float64(max(sum.Lookups, 1)), 3), Wrong: sum.Wrong,
	}
}

// Published returns the row of table III for this experiment, if there is one.
func (c Churn) Published() (ChurnPoint, bool) {
	for _, pub := range PublishedChurn {
		if c.Preset == Paper && c.Nodes == 1000 && c.Successors == 20 && c.Rate == pub.Rate {
			return pub, true
		}
	}
	return ChurnPoint{}, false
}
