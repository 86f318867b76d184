package limits

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// keyspace is one with a limit or a policy of its own.
type keyspace struct {
	name  slot.Keyspace
	limit policy.Limit
	// excess is how far it may exceed the limit before it is full: 0 except during a restore.
	excess int64
	// inner are the prefixes that take keys from it, apart from those that take their keys from one of these.
	inner []slot.Keyspace
	account
	evictor  evictor
	counts   *eviction.Counts
	reported int64 // own bytes in the latest report
}

// innerPrefixes returns keyspace.inner, of all prefixes with limits.
func innerPrefixes(k slot.Keyspace, prefixes []slot.Keyspace) (inner []slot.Keyspace) {
	within := func(p, outer slot.Keyspace) bool { return p != outer && strings.HasPrefix(p.Prefix, outer.Prefix) }
	for _, p := range prefixes {
		direct := within(p, k)
		for _, between := range prefixes {
			direct = direct && !(within(p, between) && within(between, k))
		}
		if direct {
			inner = append(inner, p)
		}
	}
	return inner
}

// measurement is the size of a keyspace in one tablet.
type measurement struct {
	holding
	// running changes as the keyspace does while basis is the same, also if it is not counted yet.
	running quota.Size
	basis   uint64
}

// sizesIn returns what a tablet holds of the keyspace. Unless complete is set, some of the numbers that it follows from are only changes
// since their count began. basis changes when the numbers do for another reason than a write.
func (k *keyspace) sizesIn(g *tablet.Group) (sizes quota.Sizes, complete bool, basis uint64) {
	tally := g.Room().Tally()
	add := func(prefix slot.Keyspace, factor int64) (complete bool) {
		s, since, complete := tally.Of(prefix)
		if s != nil {
			sizes.Add(s, factor)
		}
		if basis = basis*31 + 2*since; complete {
			basis++
		}
		return complete
	}
	complete = k.name.Prefix == "" || add(k.name, 1)
	for _, p := range k.inner {
		complete = add(p, -1) && complete
	}
	if k.name.Prefix == "" {
		db, all := g.Databases().Stored(k.name.Database), g.Sizes()
		own := sizes[db].Plus(quota.Size{Keys: all.Keys[db], Expiring: all.Expiring[db], Bytes: all.Bytes[db]}, 1)
		sizes = quota.Sizes{}
		sizes[db] = own
	}
	return sizes, complete, basis
}

// bounded reports whether sizes that are not complete are a lower bound. They are not if they may include writes to an inner prefix,
// because its count has begun at another time.
func (k *keyspace) bounded(tally *quota.Tally) bool {
	own, since, complete := tally.Of(k.name)
	return own != nil && !complete && !slices.ContainsFunc(k.inner, func(p slot.Keyspace) bool {
		_, began, complete := tally.Of(p)
		return !complete && began != since
	})
}

// measure returns the size of the keyspace in a tablet.
func (k *keyspace) measure(g *tablet.Group) measurement {
	sizes, complete, basis := k.sizesIn(g)
	slots := g.Slots()
	m := measurement{running: sizes.Total(), basis: basis + fingerprintOf(slots)}
	switch {
	case complete:
		m.holding = holding{m.running.Floor(), int64(slots.End - slots.First), fingerprintOf(slots)}
	case k.bounded(g.Room().Tally()):
		m.size = m.running.Floor()
	}
	return m
}

// covers returns a function that tells whether a stored key of a tablet belongs to the keyspace.
func (k *keyspace) covers(g *tablet.Group) func(record.Database, []byte) bool {
	clients := clientDatabases(g)
	return func(db record.Database, key []byte) bool { return k.evictor.within.Has(clients[db], key) }
}

// clientDatabases returns the database of clients for each one in the stored keys of a tablet.
func clientDatabases(g *tablet.Group) (clients [record.Databases]uint8) {
	for database := range uint8(record.Databases) {
		clients[g.Databases().Stored(database)] = database
	}
	return clients
}

// tolerated is the part of a limit by which the keys may exceed it while some are being evicted.
const tolerated = 4

// room tells whether the keyspace is full, or so far beyond its limit that its writes wait for the evictions.
func (k *keyspace) room() (full, behind bool) {
	over := k.total.Bytes - k.limit.MaxMemory
	switch e := &k.evictor; {
	case k.limit.MaxMemory == 0 || over <= 0:
		return false, false
	case e.limit == 0 || e.search.Volatile && k.total.Expiring == 0:
		return over > k.excess, false
	}
	return false, over > k.limit.MaxMemory/tolerated
}
