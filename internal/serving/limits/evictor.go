package limits

import (
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

const (
	// sampleLasts is the age at which a sample is taken again before it is used.
	sampleLasts = time.Second
	// flightLasts is how long a new sample waits for the evictions under way, whose keys it would find again.
	flightLasts = 100 * time.Millisecond
	// retryAfter is the pause after an attempt that has freed nothing.
	retryAfter = 10 * time.Millisecond
	// askAgain is the delay of the next report while the keys exceed the limit, and this node has done its share.
	askAgain = 200 * time.Millisecond
	// creditLasts is how long the others take to report what they have freed.
	creditLasts = 150 * time.Millisecond
	// patience is how long a node waits for the profiles of the others after a limit has changed.
	patience = time.Second
	// One step evicts at most maxKeys keys, whose names take about maxNames bytes. maxFlights bounds the entries under way.
	maxKeys, maxNames = 1024, 4 << 20
	maxFlights        = 256
)

// evictor evicts this node's share of the keys for one limit.
type evictor struct {
	// keyspace is nil for the limit of the cluster. position is its place in Keeper.keyspaces, and within marks it.
	keyspace *keyspace
	position int
	within   *quota.Marks

	limit  int64 // 0 if no keys are evicted
	search eviction.Search
	since  time.Duration // when these were set

	pool      eviction.Pool
	sampled   bool
	sampledAt time.Duration
	sampledOf int64 // the bytes of all keys then
	pausedTo  time.Duration
	// fetching is set while the candidates are fetched. fetched is set when that has begun for this sample, and fetchedAt is its end.
	fetching, fetched bool
	fetchedAt         time.Duration

	// share is this node's share of the excess, and part that of its keys which may go for it.
	share, part float64
	outdated    bool

	flights int
	flying  int64 // their bytes
	freed   int64 // since the latest report
	// credit was freed before the reports since creditAt. The other nodes have freed their shares at the same time. It counts until they have all
	// reported that, or would have if it were much.
	credit   int64
	creditAt time.Duration
}

// flight is an eviction that is proposed, and not applied.
type flight struct {
	of    *evictor
	index uint64
	bytes int64
	freed int64 // tablet.Room.Freed before it
}

func (f flight) end() { f.of.flights, f.of.flying = f.of.flights-1, f.of.flying-f.bytes }

// configure reports whether the limit or the settings have changed.
func (e *evictor) configure(limit int64, by eviction.Settings, now time.Duration) bool {
	if limit == e.limit && (limit == 0 || by == e.search.Settings) {
		return false
	}
	e.limit, e.search.Settings = limit, by
	e.forget(now)
	return true
}

// forget drops the sample.
func (e *evictor) forget(now time.Duration) {
	e.pool, e.sampled, e.outdated, e.since = eviction.Pool{}, false, true, now
}

// mass returns by how much keys count if nothing is known of their ranks.
func (e *evictor) mass(s quota.Size) float64 {
	if e.search.Volatile {
		return float64(s.Expiring)
	}
	return float64(s.Bytes)
}

// eligible returns how many of the keys the policy may evict.
func (e *evictor) eligible(s quota.Size) int64 {
	if e.search.Volatile {
		return s.Expiring
	}
	return s.Keys
}

// eachEvictor calls fn for each limit that evicts. The worker waits for their samples, so only one of them may take one. It comes last the
// next time.
func (k *Keeper) eachEvictor(fn func(*evictor)) {
	k.hasSampled = false
	first, n := k.firstEvictor, len(k.keyspaces)+1
	for i := range n {
		at, e, before := (first+i)%n, &k.cluster, k.hasSampled
		if at < len(k.keyspaces) {
			e = &k.keyspaces[at].evictor
		}
		if e.limit > 0 {
			fn(e)
		}
		if k.hasSampled != before {
			k.firstEvictor = at + 1
		}
	}
}

// sizesOf returns the size of all keys that a limit covers, of those in the reports and here, and of those here. total is zero while it
// is in doubt.
func (k *Keeper) sizesOf(e *evictor) (total, reported, own quota.Size) {
	if ks := e.keyspace; ks != nil {
		return ks.total, ks.sum().size, ks.own.size
	}
	all, sure := k.cfg.Stored()
	if sure {
		total = all
	}
	return total, all, k.clusterSize
}

// Evict proposes evictions for each limit that is exceeded. They lead to another turn, after which the node calls it again.
func (k *Keeper) Evict() {
	if k.active() {
		k.eachEvictor(k.evict)
	}
}

func (k *Keeper) evict(e *evictor) {
	total, _, own := k.sizesOf(e)
	over := total.Bytes - e.limit
	switch {
	case over <= 0 || e.eligible(own) == 0 || e.flights >= maxFlights || e.fetching:
		return
	case k.now < e.pausedTo:
		k.due = min(k.due, e.pausedTo)
		return
	}
	wanted, stale := k.wanted(e, over), k.isStale(e)
	if stale || wanted > 0 && e.pool.Spent(&e.search, e.part) {
		if !stale && e.flights > 0 && k.now < e.sampledAt+flightLasts {
			k.due = min(k.due, e.sampledAt+flightLasts)
			return
		}
		if k.hasSampled {
			k.due = k.now
			return
		}
		if !k.sample(e, int(min(wanted*float64(own.Keys)/float64(max(own.Bytes, 1)), 2*maxKeys))) {
			k.pause(e)
			return
		}
		wanted = k.wanted(e, over)
	}
	switch {
	case wanted <= 0 && e.flights == 0:
		k.cfg.ReportWithin(askAgain)
	case wanted > 0 && k.fetch(e):
	case wanted > 0 && !k.propose(e, wanted):
		k.pause(e)
	}
}

func (k *Keeper) isStale(e *evictor) bool {
	return !e.sampled || k.now >= max(e.sampledAt+sampleLasts, e.fetchedAt+flightLasts)
}

// fetch begins to fetch the cold candidates of a new sample, and reports whether there are any.
func (k *Keeper) fetch(e *evictor) bool {
	if e.fetched || len(k.tablets) == 0 {
		return false
	}
	e.fetched = true
	keys := k.tablets[0].group.ColdKeys() // it takes stored keys of any tablet
	if keys == nil {
		return false
	}
	if e.pool.Upcoming(&e.search, e.part, keys.AddStored); keys.Len() == 0 {
		return false
	}
	e.fetching = k.cfg.Fetch(keys, func() { e.fetching, e.fetchedAt, k.due = false, k.now, k.now })
	return e.fetching
}

func (k *Keeper) pause(e *evictor) {
	e.pausedTo = k.now + retryAfter
	k.due = min(k.due, e.pausedTo)
}

// wanted returns how many more bytes this node should free. The others evict at the same time, and their reports do not show it yet. So
// its share is that of the excess at its latest report, with the growth since.
func (k *Keeper) wanted(e *evictor, over int64) float64 {
	if e.outdated {
		k.divide(e, over)
	}
	if e.credit > 0 && (k.now >= e.creditAt+creditLasts || !slices.ContainsFunc(k.peers, func(p peer) bool { return p.at <= e.creditAt })) {
		e.credit = 0
	}
	freed := e.freed + e.credit
	return e.share*float64(over+freed) - float64(freed+e.flying)
}

// divide finds this node's share. A node without a profile has that of its size.
func (k *Keeper) divide(e *evictor, over int64) {
	_, reported, own := k.sizesOf(e)
	all, ranks := max(e.mass(reported), e.mass(own), 1), e.pool.Ranks()
	if e.outdated = len(ranks) == 0; e.outdated {
		e.share, e.part = e.mass(own)/all, 1
		return
	}
	profiles, ranked := []eviction.Profile{{Keys: e.eligible(own), Ranks: ranks, Age: (k.now - e.sampledAt).Milliseconds()}}, e.mass(own)
	for i := range k.peers {
		from := &k.peers[i]
		p := &from.cluster
		if e.keyspace != nil {
			p = k.partOf(&from.report, e.position)
		}
		if p != nil && len(p.ranks) > 0 {
			profiles = append(profiles, eviction.Profile{Keys: e.eligible(p.size), Ranks: p.ranks, Age: (k.now - from.at).Milliseconds()})
			ranked += e.mass(p.size)
		}
	}
	cold := max(1/float64(e.search.Samples), min(float64(over)/float64(over+e.limit), 0.5))
	e.share, e.part = eviction.Share(profiles, cold)
	e.share *= min(ranked/all, 1)
	if ranked < all*(1-1.0/unreported) && k.now < e.since+patience {
		e.share, e.outdated = 0, true
	}
}

// sample samples the keys for about wanted evictions, and reports whether the sample is complete.
func (k *Keeper) sample(e *evictor, wanted int) bool {
	k.hasSampled, e.search.Accesses, e.search.Random = true, k.cfg.Accesses.Accesses(), k.cfg.Random
	var sources []eviction.Source
	for _, t := range k.tablets {
		if s := k.source(e, t); s != nil {
			sources = append(sources, *s)
		}
	}
	if !e.pool.Fill(&e.search, sources, wanted) {
		return false
	}
	total, _, _ := k.sizesOf(e)
	e.sampled, e.sampledAt, e.sampledOf, e.outdated, e.fetched = true, k.now, total.Bytes, true, false
	return true
}

// source returns a tablet as a source of keys to evict, or nil if it has none.
func (k *Keeper) source(e *evictor, t *led) *eviction.Source {
	g := t.group
	if !g.Serving() || e.keyspace != nil && !g.Format().Has(format.KeyspaceLimits) {
		return nil
	}
	s := &eviction.Source{Tablet: t.id, Keys: eviction.Keys{Store: k.cfg.Store, Slots: g.Slots()}, Now: g.Time(k.now), Failed: func(err error) { k.failed(t, err) }}
	var own quota.Sizes
	if e.keyspace != nil {
		own, _, _ = e.keyspace.sizesIn(g)
		s.Covers = e.keyspace.covers(g)
	} else {
		s.Soonest = func(n, size int, visit func(record.Database, uint16, []byte)) error {
			return k.soonest(t, n, size, visit)
		}
	}
	for db := range record.Database(record.Databases) {
		stored := e.eligible(quota.Size{Keys: g.Sizes().Keys[db], Expiring: g.Sizes().Expiring[db]})
		n := stored
		if e.keyspace != nil {
			n = min(e.eligible(own[db]), stored)
		}
		if n > 0 {
			s.Keys.Databases, s.Stored, s.Own = append(s.Keys.Databases, db), s.Stored+stored, s.Own+n
		}
	}
	if s.Own == 0 {
		return nil
	}
	return s
}

// soonest implements eviction.Source.Soonest.
func (k *Keeper) soonest(t *led, n, size int, visit func(record.Database, uint16, []byte)) error {
	g, clients := t.group, clientDatabases(t.group)
	keys, err := g.Room().Soonest(k.now, n, size)
	for _, c := range keys {
		db := record.Database(c.Database)
		for _, key := range c.Args {
			at := g.Layout().Slot(clients[db], key)
			if !g.Slots().Contains(at) { // during a move
				at = g.Layout().NewSlot(clients[db], key)
			}
			visit(db, at, key)
		}
	}
	return err
}

// victims are the keys that one entry evicts.
type victims struct {
	tablet *led
	source *eviction.Source
	keys   statemachine.KeyList
	bytes  int64
}

func (v *victims) add(c *eviction.Candidate) {
	at := slices.IndexFunc(v.keys, func(of request.Command) bool { return of.Database == uint8(c.Database) })
	if at < 0 {
		at, v.keys = len(v.keys), append(v.keys, request.Command{Database: uint8(c.Database)})
	}
	v.keys[at].Args, v.bytes = append(v.keys[at].Args, c.Key), v.bytes+c.Bytes
}

// propose proposes to evict the coldest keys of the sample, which take about wanted bytes. It reports whether there is any entry.
func (k *Keeper) propose(e *evictor, wanted float64) (proposed bool) {
	e.search.Accesses = k.cfg.Accesses.Accesses()
	chosen, keys, names := map[uint32]*victims{}, 0, 0
	e.pool.Take(&e.search, e.part, func(id uint32) *eviction.Source {
		if chosen[id] == nil {
			chosen[id] = new(victims)
			if at, ok := k.find(id); ok {
				chosen[id] = &victims{tablet: k.tablets[at], source: k.source(e, k.tablets[at])}
			}
		}
		return chosen[id].source
	}, func(c eviction.Candidate) bool {
		v := chosen[c.Tablet]
		if c.Damage != nil && !v.tablet.group.Room().MayDrop() {
			k.failed(v.tablet, c.Damage)
			return true
		}
		v.add(&c)
		wanted, keys, names = wanted-float64(c.Bytes), keys+1, names+len(c.Key)
		return wanted > 0 && keys < maxKeys && names < maxNames
	})
	for _, id := range slices.Sorted(maps.Keys(chosen)) {
		v := chosen[id]
		if len(v.keys) == 0 {
			continue
		}
		room := v.tablet.group.Room()
		if index := room.Evict(k.now, v.keys, e.within); index > 0 {
			v.tablet.flights = append(v.tablet.flights, flight{e, index, v.bytes, room.Freed()})
			e.flights, e.flying, proposed = e.flights+1, e.flying+v.bytes, true
		}
		k.cfg.Touch(id)
	}
	return proposed
}

// land ends the evictions that a tablet has applied.
func (k *Keeper) land(t *led) {
	n := 0
	for ; n < len(t.flights) && t.flights[n].index <= t.group.Applied(); n++ {
		f := t.flights[n]
		freed := min(f.bytes, t.group.Room().Freed()-f.freed)
		if f.end(); freed == 0 && f.of.flights == 0 && f.of.freed == 0 { // the keys may be locked
			k.pause(f.of)
		}
		f.of.freed += freed
	}
	t.flights = slices.Delete(t.flights, 0, n)
}

// hasRanks reports whether a report tells how cold the keys of a limit that evicts are.
func (k *Keeper) hasRanks(e *evictor) bool {
	_, _, own := k.sizesOf(e)
	return e.eligible(own) > 0 && e.search.Order != eviction.Random
}

// sampleForReport takes a sample if there is none, or if the old one may mislead the other nodes soon.
func (k *Keeper) sampleForReport(e *evictor) {
	total, _, _ := k.sizesOf(e)
	wanted := !e.sampled || k.isStale(e) && total.Bytes != e.sampledOf && total.Bytes > e.limit-e.limit/tolerated
	if wanted && !k.hasSampled && !e.fetching && k.hasRanks(e) {
		k.sample(e, 0)
	}
}

// reportRanks returns the ranks for a report, which has all that was freed so far.
func (k *Keeper) reportRanks(e *evictor) []eviction.Rank {
	if e.credit == 0 || k.now >= e.creditAt+creditLasts {
		e.credit, e.creditAt = 0, k.now
	}
	if e.credit, e.freed = e.credit+e.freed, 0; e.limit == 0 || !k.hasRanks(e) {
		return nil
	}
	ranks := slices.Clone(e.pool.Ranks())
	for i, r := range ranks {
		ranks[i] = r.After((k.now - e.sampledAt).Milliseconds())
	}
	return ranks
}
