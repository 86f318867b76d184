package limits

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Config connects a Keeper to its node. All fields are required.
type Config struct {
	Store    kv.Reader
	Random   *rand.Rand
	Accesses *eviction.Tracker
	// Stored returns the bytes and the expiring keys of the whole cluster, and false if a tablet may count twice.
	Stored func() (quota.Size, bool)
	// Touch tells the node that a replica may have work.
	Touch func(tablet uint32)
	// ReportWithin asks for a call of Report, whose result goes to all members.
	ReportWithin func(time.Duration)
	// Background calls read on any goroutine, and then done on the worker.
	Background func(read, done func())
	// Fetch fetches cold keys in the background, and reports whether it does. It then calls done on the worker.
	Fetch func(keys *statemachine.ColdKeys, done func()) bool
	// Fail stops the node, whose store cannot be read.
	Fail func(error)
}

// Settings are the limits in a registry.
type Settings struct {
	// MaxMemory and Eviction are those of the cluster. Keyspaces share all settings of Eviction but its policy.
	MaxMemory int64
	Eviction  eviction.Settings
	Keyspaces policy.Policies // those with a limit
	// Leeway is that of a restore or a standby.
	Leeway  admin.Leeway
	Members int
}

// Keeper is one node's part in keeping the limits.
type Keeper struct {
	cfg Config
	now time.Duration
	// due is when Tick has something to do.
	due     time.Duration
	members int
	evicts  bool

	cluster     evictor
	clusterSize quota.Size  // of the tablets led here
	keyspaces   []*keyspace // the most specific first
	names       []slot.Keyspace
	namesHash   uint64

	// See eachEvictor.
	firstEvictor int
	hasSampled   bool

	fullSet, behindSet quota.Set
	full, behind       *quota.Marks

	tablets  []*led // by their numbers
	peers    []peer // by their nodes
	counting counting
}

// led is a tablet that this node leads, while there are limits or the tablet still counts some.
type led struct {
	id        uint32
	group     *tablet.Group
	term      uint64
	size      quota.Size
	keyspaces []measurement // nil until the first one
	flights   []flight

	// See counting.go.
	order      uint64 // the log index of the latest one
	found      quota.Found
	countAfter time.Duration
}

// peer is the latest report of another node.
type peer struct {
	node ident.NodeID
	at   time.Duration
	report
}

// New returns a Keeper without limits.
func New(cfg Config) *Keeper { return &Keeper{cfg: cfg, due: tablet.Never} }

// At sets the time of the calls that follow.
func (k *Keeper) At(now time.Duration) { k.now = now }

// Next returns when Tick should be called.
func (k *Keeper) Next() time.Duration { return k.due }

func (k *Keeper) active() bool { return k.cluster.limit > 0 || len(k.keyspaces) > 0 }

// Evicts reports whether a limit has a policy of eviction, even if a restore suspends it at present.
func (k *Keeper) Evicts() bool { return k.evicts }

// Adopt adopts the limits of a new registry. wall is the time in milliseconds since 1970. If it returns true, the caller calls Measure for
// all tablets.
func (k *Keeper) Adopt(s Settings, wall int64) (changed bool) {
	k.evicts = false
	limit := func(bytes int64, p eviction.Policy, a admin.Allowance) int64 {
		k.evicts = k.evicts || bytes > 0 && p.Order != eviction.Never
		if a.NoEviction || p.Order == eviction.Never {
			return 0
		}
		return bytes
	}
	var names []slot.Keyspace
	for _, p := range s.Keyspaces {
		names = append(names, p.Keyspace)
	}
	if changed = !slices.Equal(names, k.names); changed {
		k.rename(names)
	}
	k.members = s.Members
	changed = k.cluster.configure(limit(s.MaxMemory, s.Eviction.Policy, s.Leeway.Cluster), s.Eviction, k.now) || changed
	var scopes []eviction.Scope
	for i, ks := range k.keyspaces {
		by := s.Eviction
		ks.limit, by.Policy = s.Keyspaces[i].Limit, s.Keyspaces[i].Evicts()
		allowance := s.Leeway.Of(ks.name)
		ks.excess = allowance.Bytes
		changed = ks.evictor.configure(limit(ks.limit.MaxMemory, by.Policy, allowance), by, k.now) || changed
		scopes = append(scopes, eviction.Scope{Keyspace: ks.name, Order: by.Order, Counts: ks.counts})
	}
	k.cfg.Accesses.Configure(s.Eviction, wall, scopes...)
	k.decide()
	if changed {
		k.due = k.now
		k.cfg.ReportWithin(0)
	}
	return changed
}

// rename replaces the keyspaces. Those that stay keep their totals until all nodes report on the new ones, unless a new one takes
// keys from them: the total would include these, and others would be evicted in their place.
func (k *Keeper) rename(names []slot.Keyspace) {
	before, prefixes := k.keyspaces, slices.DeleteFunc(slices.Clone(names), func(n slot.Keyspace) bool { return n.Prefix == "" })
	k.keyspaces, k.names, k.namesHash, k.counting.prefixes = nil, names, xxh3.Hash(slot.AppendKept(nil, names)), prefixes
	k.fullSet, k.behindSet, k.full, k.behind = 0, 0, nil, nil
	for i, name := range names {
		ks := &keyspace{name: name, counts: new(eviction.Counts)}
		if at := slices.IndexFunc(before, func(o *keyspace) bool { return o.name == name }); at >= 0 {
			ks = before[at]
		}
		inner := innerPrefixes(name, prefixes)
		if slices.ContainsFunc(inner, func(p slot.Keyspace) bool { return !slices.Contains(ks.inner, p) }) {
			ks.total, ks.known = quota.Size{}, false
		}
		ks.inner, ks.own, ks.others = inner, holding{}, holding{}
		ks.evictor.keyspace, ks.evictor.position, ks.evictor.within = ks, i, quota.Mark(names, 1<<i)
		ks.evictor.forget(k.now)
		k.keyspaces = append(k.keyspaces, ks)
	}
	for _, t := range k.tablets {
		t.keyspaces = nil
	}
	for i := range k.peers {
		k.replace(nil, &k.peers[i].report)
	}
}

// Measure updates the sizes of a tablet after it may have changed. g is this node's replica, or nil.
func (k *Keeper) Measure(id uint32, g *tablet.Group) {
	wanted := g != nil && g.Serving() && (k.active() || g.Room().Tally() != nil)
	if !wanted && len(k.tablets) == 0 {
		return
	}
	at, found := k.find(id)
	if found && (!wanted || k.tablets[at].group != g || k.tablets[at].term != g.Term()) {
		k.drop(k.tablets[at])
		k.tablets, found = slices.Delete(k.tablets, at, at+1), false
	}
	if !wanted {
		return
	}
	if !found {
		k.tablets = slices.Insert(k.tablets, at, &led{id: id, group: g, term: g.Term()})
	}
	k.measure(k.tablets[at])
}

func (k *Keeper) find(id uint32) (at int, found bool) {
	return slices.BinarySearchFunc(k.tablets, id, func(t *led, id uint32) int { return cmp.Compare(t.id, id) })
}

// unreported is the part of a limit by which the keys of all nodes together may change without another report.
const unreported = 16

func (k *Keeper) measure(t *led) {
	all := t.group.Sizes()
	size := quota.Size{Keys: all.Keys.Total(), Expiring: all.Expiring.Total(), Bytes: all.Bytes.Total()}
	k.clusterSize, t.size = k.clusterSize.Plus(t.size, -1).Plus(size, 1), size
	first, news := t.keyspaces == nil, false
	if first {
		t.keyspaces = make([]measurement, len(k.keyspaces))
	}
	for i, ks := range k.keyspaces {
		before, m := t.keyspaces[i], ks.measure(t.group)
		var growth quota.Size
		if !first && m.basis == before.basis {
			growth = m.running.Plus(before.running, -1)
		}
		ks.changeOwn(before.holding, m.holding, growth)
		t.keyspaces[i] = m
		change := ks.own.size.Bytes - ks.reported
		news = news || m.fingerprint != before.fingerprint || ks.limit.MaxMemory > 0 && max(change, -change) > ks.limit.MaxMemory/int64(unreported*k.members)
	}
	k.land(t)
	if k.decide() || news {
		k.cfg.ReportWithin(0)
	}
	if k.counting.concerns(t) {
		k.counting.wanted, k.due = true, k.now
	}
}

// drop forgets a tablet.
func (k *Keeper) drop(t *led) {
	k.clusterSize = k.clusterSize.Plus(t.size, -1)
	for i, m := range t.keyspaces {
		k.keyspaces[i].changeOwn(m.holding, holding{}, quota.Size{})
	}
	for _, f := range t.flights {
		f.end()
	}
	t.group = nil
	if len(k.keyspaces) > 0 {
		k.decide()
		k.cfg.ReportWithin(0)
	}
}

// decide finds out which keyspaces have no room, and reports whether others are full than before.
func (k *Keeper) decide() (changed bool) {
	var full, behind quota.Set
	for i, ks := range k.keyspaces {
		switch isFull, isBehind := ks.room(); {
		case isFull:
			full |= 1 << i
		case isBehind:
			behind |= 1 << i
		}
	}
	if changed = full != k.fullSet; changed || behind != k.behindSet {
		k.fullSet, k.behindSet = full, behind
		k.full, k.behind = quota.Mark(k.names, full|behind), quota.Mark(k.names, behind)
	}
	return changed
}

// Full returns the keyspaces that have no room for a write, or nil. They include those for which Delays holds, because a script may
// use keys that it does not name.
func (k *Keeper) Full() *quota.Marks { return k.full }

// Behind returns the keyspaces whose writes have to wait until the evictions have caught up, or nil.
func (k *Keeper) Behind() *quota.Marks { return k.behind }

// Delays reports whether one of the commands may add to a keyspace of Behind.
func (k *Keeper) Delays(commands []request.Command) bool {
	for i := 0; k.behind != nil && i < len(commands); i++ {
		if k.behind.MayGrow(&commands[i]) {
			return true
		}
	}
	return false
}

// Report returns the report for this node's next status, or nil if there are no limits.
func (k *Keeper) Report() []byte {
	if !k.active() {
		return nil
	}
	k.eachEvictor(k.sampleForReport)
	r := report{names: k.namesHash, cluster: part{holding: holding{size: k.clusterSize}, ranks: k.reportRanks(&k.cluster)}}
	for _, ks := range k.keyspaces {
		ks.reported = ks.own.size.Bytes
		r.keyspaces = append(r.keyspaces, part{
			holding: ks.own, ranks: k.reportRanks(&ks.evictor), growth: ks.growth,
			hits: ks.counts.Hits.Load(), misses: ks.counts.Misses.Load(), evictions: ks.counts.Evicted.Load(),
		})
	}
	k.due = k.now
	return r.append(nil)
}

// Hear takes the report in the status of another member. It is empty if that has none, or is no longer connected.
func (k *Keeper) Hear(node ident.NodeID, encoded []byte) {
	if len(encoded) == 0 && len(k.peers) == 0 {
		return
	}
	r, ok := decodeReport(encoded)
	at, found := slices.BinarySearchFunc(k.peers, node, func(p peer, n ident.NodeID) int { return p.node.Compare(n) })
	switch {
	case ok && found:
		k.replace(&k.peers[at].report, &r)
		k.peers[at] = peer{node, k.now, r}
	case ok:
		k.replace(nil, &r)
		k.peers = slices.Insert(k.peers, at, peer{node, k.now, r})
	case found:
		k.replace(&k.peers[at].report, nil)
		k.peers = slices.Delete(k.peers, at, at+1)
	}
	k.decide()
	k.eachEvictor(func(e *evictor) {
		e.outdated = true
		if total, _, _ := k.sizesOf(e); total.Bytes > e.limit {
			k.due = k.now
		}
	})
}

// replace replaces one report of a node by another in the accounts. Each may be nil.
func (k *Keeper) replace(before, after *report) {
	for i, ks := range k.keyspaces {
		ks.changeOther(k.partOf(before, i), k.partOf(after, i))
	}
}

// partOf returns the part of a report for the keyspace at a position, or nil if it has none.
func (k *Keeper) partOf(r *report, position int) *part {
	if r == nil || r.names != k.namesHash || len(r.keyspaces) != len(k.keyspaces) {
		return nil
	}
	return &r.keyspaces[position]
}

// Tick counts keys and evicts some, as far as that is due. It must be called between two turns.
func (k *Keeper) Tick() {
	k.due = tablet.Never
	k.count()
	k.Evict()
}

// Describe returns the limit of a keyspace with its use in the whole cluster, or nil if it has none.
func (k *Keeper) Describe(name slot.Keyspace) *admin.Limit {
	i := slices.Index(k.names, name)
	if i < 0 {
		return nil
	}
	l := k.describe(i)
	for at := range k.peers {
		if p := k.partOf(&k.peers[at].report, i); p != nil {
			l.Hits, l.Misses, l.Evictions = l.Hits+p.hits, l.Misses+p.misses, l.Evictions+p.evictions
		}
	}
	return &l
}

// Use is like the result of Describe, with the hits, misses and evictions of this node alone.
type Use struct {
	Keyspace slot.Keyspace
	admin.Limit
}

// Uses returns the use of each keyspace with a limit.
func (k *Keeper) Uses() (all []Use) {
	for i, name := range k.names {
		all = append(all, Use{name, k.describe(i)})
	}
	return all
}

func (k *Keeper) describe(position int) admin.Limit {
	ks := k.keyspaces[position]
	return admin.Limit{
		MaxMemory: ks.limit.MaxMemory, Policy: ks.limit.EvictionName(), Keys: ks.total.Keys, Bytes: ks.total.Bytes, Counted: ks.counted(),
		Full: k.fullSet>>position&1 != 0, Hits: ks.counts.Hits.Load(), Misses: ks.counts.Misses.Load(), Evictions: ks.counts.Evicted.Load(),
	}
}
