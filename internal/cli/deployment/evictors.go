package deployment

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

// Evictors returns the servers that may evict the keys of a master: itself, and the other members of a cluster of Quord that has a policy
// of eviction, or a keyspace with one.
func (d *Deployment) Evictors(ctx context.Context, m Master) []*Server {
	all := []*Server{m.Server}
	if !m.quord || d.Sharded() {
		return all
	}
	if caches, known := d.Caches(ctx, m); known && len(caches) == 0 {
		return all
	}
	c := d.withMaps(m)
	defer c.Close()
	var ring admin.Ring
	if err := c.Ask(ctx, &ring, "QUORD.RING"); err != nil {
		return all
	}
	for _, n := range ring.Nodes {
		if n.State == "up" && n.Addr != m.Addr {
			all = append(all, d.server(n.Addr))
		}
	}
	return all
}

// Caches returns the keyspaces that have a policy of eviction. known is false unless the master is a cluster of Quord that evicts only there.
func (d *Deployment) Caches(ctx context.Context, m Master) (caches []admin.Keyspace, known bool) {
	if !m.quord || d.Sharded() {
		return nil, false
	}
	c := d.withMaps(m)
	defer c.Close()
	var list admin.Keyspaces
	unlisted := c.Ask(ctx, &list, "QUORD.KEYSPACE", "LIST")
	memory, _ := m.Info(ctx, "memory") // without INFO, no member would tell its evictions
	caches = slices.DeleteFunc(list.Keyspaces, func(k admin.Keyspace) bool { return k.Limit == nil || !evicts(k.Limit.Policy) })
	return caches, unlisted == nil && !evicts(memory["maxmemory_policy"])
}

// EvictingLimit returns the maxmemory and the size of a cluster of Quord that has a policy of eviction, and otherwise zeros.
// A failed INFO also gives zeros. One that succeeds always has both numbers, so parsing them cannot fail.
func (d *Deployment) EvictingLimit(ctx context.Context, m Master) (l admin.Limit) {
	if !m.quord || d.Sharded() {
		return l
	}
	if memory, _ := m.Info(ctx, "memory"); evicts(memory["maxmemory_policy"]) {
		l.Counted = 100
		l.MaxMemory, _ = strconv.ParseInt(memory["maxmemory"], 10, 64)
		l.Bytes, _ = strconv.ParseInt(memory["used_memory_dataset"], 10, 64)
	}
	return l
}

// withMaps returns a client of a master that speaks RESP3, and so can read maps.
func (d *Deployment) withMaps(m Master) *client.Client {
	login := m.Login
	login.Protocol, login.Greetings = 3, d.login.Greetings
	return client.New(login, client.ReplyTimeout)
}

// evicts reports whether a maxmemory-policy is another one than noeviction.
func evicts(policy string) bool { return strings.Contains(policy, "-") }
