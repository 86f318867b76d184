package eviction

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/slot"
)

// Scope is a keyspace with a limit or a policy of its own.
type Scope struct {
	slot.Keyspace
	Order  Order
	Counts *Counts
}

// Counts counts what has happened to the keys of a Scope on one node. It fills a cache line, because many processors change it.
type Counts struct {
	// Hits and Misses count the keys that reads have looked up, and that existed or did not.
	Hits, Misses atomic.Uint64
	Evicted      atomic.Uint64
	_            [40]byte
}

// HasScopes reports whether any keyspace has a limit or a policy of its own. a may be nil.
func (a *Accesses) HasScopes() bool { return a != nil && len(a.scopes) > 0 }

// ScopeOf returns the scope of a key in a client's database, or nil.
func (a *Accesses) ScopeOf(database uint8, key []byte) *Scope {
	for i := range a.scopes {
		if a.scopes[i].Holds(database, key) {
			return &a.scopes[i]
		}
	}
	return nil
}

// OrderOf returns the order for which the accesses of a key are noted: that of its scope, or else that of the cluster. With Never they
// are not, and the table must not be asked.
func (a *Accesses) OrderOf(database uint8, key []byte) Order {
	if s := a.ScopeOf(database, key); s != nil && s.Order.NeedsAccesses() {
		return s.Order
	}
	return a.cluster
}
