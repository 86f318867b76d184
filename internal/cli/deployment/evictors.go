package deployment

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

// ErrHiddenLimits means that the user lacks the rights to see whether a cluster evicts keys.
var ErrHiddenLimits = errors.New("the user cannot see whether the cluster evicts keys")

// Limits are the limits of a cluster of Quord that have a policy of eviction. Their MaxMemory may be 0.
type Limits struct {
	// Whole is the maxmemory of the cluster, or nil.
	Whole  *admin.Limit
	Caches []admin.Keyspace
}

// EvictingLimits returns the limits of a master that is Quord. If the user may not read the limits, it returns ErrHiddenLimits,
// unless the cluster never evicts.
func (d *Deployment) EvictingLimits(ctx context.Context, m Master) (l Limits, err error) {
	c := d.withMaps(m)
	defer c.Close()
	var list admin.Keyspaces
	unlisted := c.Ask(ctx, &list, "QUORD.KEYSPACE", "LIST")
	l.Caches = slices.DeleteFunc(list.Keyspaces, func(k admin.Keyspace) bool { return k.Limit == nil || !evicts(k.Limit.Policy) })
	info, untold := m.figures(ctx, "memory")
	if evicts(info["maxmemory_policy"]) {
		l.Whole = &admin.Limit{Counted: 100}
		l.Whole.MaxMemory, _ = strconv.ParseInt(info["maxmemory"], 10, 64) // the section always has both numbers
		l.Whole.Bytes, _ = strconv.ParseInt(info["used_memory_dataset"], 10, 64)
	}
	for _, err := range []error{unlisted, untold} {
		if err != nil && !isBarred(err) {
			return l, err
		}
	}
	if unlisted == nil && untold == nil {
		return l, nil
	}
	var ring admin.Ring
	switch err := c.Ask(ctx, &ring, "QUORD.RING"); {
	case isBarred(err):
		return l, fmt.Errorf("%w: give it +quord.ring", ErrHiddenLimits)
	case err == nil && ring.Evicts:
		return l, fmt.Errorf("%w under its limits: give it +info +quord.keyspace|list", ErrHiddenLimits)
	default:
		return l, err
	}
}

// figures returns sections of a Quord node's INFO. It fails if the node's disk hangs: such a node reports zeros and an empty cluster id.
func (s *Server) figures(ctx context.Context, sections ...any) (map[string]string, error) {
	info, err := s.info(ctx, append(sections, "replication"))
	if err == nil && info["master_replid"] == "" {
		return nil, fmt.Errorf("%s is stalled", s.Addr)
	}
	return info, err
}

// Evictions holds the eviction counters of all servers at one moment.
type Evictions struct {
	// Keys holds the numbers of evicted keys by address. Each node of Quord counts those of the tablets that it leads.
	Keys map[string]int64
	// Runs holds the run ids of the nodes of Quord. A restart begins the count again.
	Runs map[string]string
	// Unasked is the reason why a server that may evict keys is missing, or nil.
	Unasked error
}

// Evictions asks the masters. In a cluster of Quord with a policy of eviction, it also asks the other members.
func (d *Deployment) Evictions(ctx context.Context) Evictions {
	masters, err := d.Masters(ctx)
	e := Evictions{Keys: map[string]int64{}, Runs: map[string]string{}, Unasked: err}
	note := func(s *Server, info map[string]string, err error) {
		if n, untold := strconv.ParseInt(info["evicted_keys"], 10, 64); untold == nil {
			e.Keys[s.Addr], e.Runs[s.Addr] = n, info["run_id"]
		} else if err != nil && !isBarred(err) {
			e.Unasked = err
		}
	}
	for _, m := range masters {
		if !m.quord {
			info, err := m.Info(ctx, "stats")
			note(m.Server, info, err)
			continue
		}
		others, err := d.otherEvictors(ctx, m)
		if err != nil {
			e.Unasked = err
		}
		for _, s := range append(others, m.Server) {
			info, err := s.figures(ctx, "server", "stats")
			note(s, info, err)
		}
	}
	return e
}

// otherEvictors returns the other members of a master's cluster that are up, if it may have a policy of eviction. An error tells
// that further ones may evict keys.
func (d *Deployment) otherEvictors(ctx context.Context, m Master) (all []*Server, err error) {
	if l, err := d.EvictingLimits(ctx, m); d.Sharded() || err == nil && l.Whole == nil && len(l.Caches) == 0 {
		return nil, nil
	}
	c := d.withMaps(m)
	defer c.Close()
	var ring admin.Ring
	err = c.Ask(ctx, &ring, "QUORD.RING")
	for _, n := range ring.Nodes {
		switch {
		case n.Addr == m.Addr:
		case n.State == "up", n.State == "joining", n.State == "leaving":
			all = append(all, d.server(n.Addr))
		}
	}
	return all, err
}

// withMaps returns a client of a master that speaks RESP3, and so can read maps.
func (d *Deployment) withMaps(m Master) *client.Client {
	login := m.Login
	login.Protocol, login.Greetings = 3, d.login.Greetings
	return client.New(login, client.ReplyTimeout)
}

// evicts reports whether a maxmemory-policy is another one than noeviction.
func evicts(policy string) bool { return strings.Contains(policy, "-") }
