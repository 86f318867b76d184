// Package policy holds the policies of keyspaces: at which level the keys are read, how many replicas must have a write on disk
// before it is acknowledged, and how much the keys may take. It also describes them in plain words.
//
// Each policy of a key is decided by itself: the longest prefix of the key that sets it wins, and any prefix wins over the
// database. Whether keys are kept together is part of the layout instead (package slot), because it moves them.
//
// The package is pure.
package policy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// MaxCopies bounds Policy.Copies. No cluster has more replicas of a tablet.
const MaxCopies = 0xff

// Policy holds the policies of one keyspace.
type Policy struct {
	Keyspace slot.Keyspace `json:"keyspace"`
	// Read is the level of the reads; nil if the keyspace sets none.
	Read *request.Level `json:"read,omitempty"`
	// Copies is the number of replicas that have a write on disk when it is acknowledged (W); 0 if the keyspace sets none. A
	// majority always has it, so a smaller number has no effect. It can become smaller when the tablets get more replicas.
	Copies int `json:"w,omitempty"`
	Limit
}

// Sets reports whether the keyspace sets any policy.
func (p Policy) Sets() bool { return p.Read != nil || p.Copies != 0 || p.Limited() }

// Needs returns the number of replicas without which writes or reads of the keyspace answer NOQUORUM, or 0 if it sets none.
func (p Policy) Needs() int {
	if p.Read != nil {
		return max(p.Copies, int(p.Read.Replicas))
	}
	return p.Copies
}

// Policies are the policies of all keyspaces: longer prefixes before shorter ones, then databases. They are never changed in place.
type Policies []Policy

// Level returns the level at which a key is read.
func (p Policies) Level(database uint8, key []byte) request.Level {
	if l := p.level(database, key); l != nil {
		return *l
	}
	return request.Level{}
}

// level returns the level at which a key is read, or nil if no policy decides.
func (p Policies) level(database uint8, key []byte) *request.Level {
	for i := range p {
		if p[i].Read != nil && p[i].Keyspace.Holds(database, key) {
			return p[i].Read
		}
	}
	return nil
}

// ReadsOneReplica reports whether any keyspace is read at a level at which a follower answers alone.
func (p Policies) ReadsOneReplica() bool {
	return slices.ContainsFunc(p, func(x Policy) bool {
		return x.Read != nil && (x.Read.Kind == request.Session || x.Read.Kind == request.Stale)
	})
}

// Copies returns the number of replicas that must have a write to a key on disk; 0 means a majority.
func (p Policies) Copies(database uint8, key []byte) int {
	for i := range p {
		if p[i].Copies != 0 && p[i].Keyspace.Holds(database, key) {
			return p[i].Copies
		}
	}
	return 0
}

// MostCopies returns the highest number that any keyspace sets, or 0.
func (p Policies) MostCopies() (n int) {
	for i := range p {
		n = max(n, p[i].Copies)
	}
	return n
}

// Of returns the policies that a keyspace itself sets.
func (p Policies) Of(k slot.Keyspace) Policy {
	if i, found := p.find(k); found {
		return p[i]
	}
	return Policy{Keyspace: k}
}

func (p Policies) find(k slot.Keyspace) (int, bool) {
	return slices.BinarySearchFunc(p, k, func(q Policy, k slot.Keyspace) int { return q.Keyspace.Compare(k) })
}

// Change changes the policies of a keyspace. A policy that it neither sets nor ends stays.
type Change struct {
	Policy
	EndRead   bool `json:"end_read,omitempty"`
	EndCopies bool `json:"end_w,omitempty"`
	// EndMaxMemory and EndEviction need format.KeyspaceLimits, like a Limit.
	EndMaxMemory bool `json:"end_maxmemory,omitempty"`
	EndEviction  bool `json:"end_maxmemory_policy,omitempty"`
}

// With returns the policies after a change.
func (p Policies) With(c Change) Policies {
	next := p.Of(c.Keyspace)
	if c.Read != nil || c.EndRead {
		next.Read = c.Read
	}
	if c.Copies != 0 || c.EndCopies {
		next.Copies = c.Copies
	}
	if c.MaxMemory != 0 || c.EndMaxMemory {
		next.MaxMemory = c.MaxMemory
	}
	if c.Eviction != "" || c.EndEviction {
		next.Eviction = c.Eviction
	}
	at, found := p.find(c.Keyspace)
	all := slices.Clone(p)
	if found {
		all = slices.Delete(all, at, at+1)
	}
	if next.Sets() {
		all = slices.Insert(all, at, next)
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// Changed is like With, but returns an error if a cluster with this number of replicas of each tablet (N) should not have the new
// policies.
func (p Policies) Changed(c Change, replicas int) (Policies, error) {
	if c.Copies < 0 || c.Copies != 0 && c.Copies < majority(replicas) {
		return nil, fmt.Errorf("w %d: a write is always on a majority of the replicas, %d of %d: want %d to %d",
			c.Copies, majority(replicas), replicas, majority(replicas), replicas)
	}
	if err := c.check(replicas); err != nil {
		return nil, fmt.Errorf("%w, and there are %d: `quord set replicas` changes that", err, replicas)
	}
	next := p.With(c)
	return next, next.Check(replicas)
}

// Equal reports whether both are the same policies.
func (p Policies) Equal(q Policies) bool {
	return slices.EqualFunc(p, q, func(a, b Policy) bool {
		return a.Keyspace == b.Keyspace && a.Copies == b.Copies && a.Limit == b.Limit && (a.Read == nil) == (b.Read == nil) && (a.Read == nil || *a.Read == *b.Read)
	})
}

// majority returns the smallest majority of the replicas.
func majority(replicas int) int { return replicas/2 + 1 }

// check returns an error if the policies need more replicas of each tablet than there are.
func (p *Policy) check(replicas int) error {
	if p.Copies > replicas {
		return fmt.Errorf("w %d of %s needs %d replicas of each tablet", p.Copies, p.Keyspace, p.Copies)
	}
	if p.Read != nil && int(p.Read.Replicas) > replicas {
		return fmt.Errorf("%s of %s needs %d replicas of each tablet", p.Read, p.Keyspace, p.Read.Replicas)
	}
	return nil
}

// CheckReplicas returns an error if the tablets cannot get this number of replicas, because a policy needs more.
func (p Policies) CheckReplicas(replicas int) error {
	for i := range p {
		if err := p[i].check(replicas); err != nil {
			return fmt.Errorf("replicas %d: %w: `quord keyspace set` changes it", replicas, err)
		}
	}
	return nil
}

// Check returns an error if a cluster with this number of replicas of each tablet cannot have these policies.
func (p Policies) Check(replicas int) error {
	keyspaces := make([]slot.Keyspace, len(p))
	for i := range p {
		keyspaces[i] = p[i].Keyspace
		if !p[i].Sets() || p[i].Copies < 0 {
			return fmt.Errorf("%s has no policy", p[i].Keyspace)
		}
		if err := errors.Join(p[i].check(replicas), p[i].validate()); err != nil {
			return err
		}
	}
	return slot.CheckKept(keyspaces)
}
