package deployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

// ErrHiddenLimits means that the user lacks the rights to see whether a server evicts keys.
var ErrHiddenLimits = errors.New("the user cannot see whether keys are evicted")

// Limits are the limits of a cluster of Quord that have a policy of eviction. Their MaxMemory may be 0.
type Limits struct {
	// Whole is the maxmemory of the cluster, or nil.
	Whole  *admin.Limit
	Caches []admin.Keyspace
	// Changes tells of the limits that the cluster had before.
	Changes admin.LimitChanges
	// Unreported tells that the sizes may be too small, because a tablet has no leader that has reported.
	Unreported bool

	members []admin.Node // nil if the cluster has no such limit
}

// Any reports whether the cluster has such a limit, and the user sees all of them. Only then does Evictions ask all members.
func (l Limits) Any() bool { return l.members != nil }

// OneNode reports whether Any holds, and the cluster has a single member.
func (l Limits) OneNode() bool { return len(l.members) == 1 }

// EvictingLimits returns the limits of a master that is Quord. If the user may not read the limits, it returns ErrHiddenLimits,
// unless the cluster never evicts.
func (d *Deployment) EvictingLimits(ctx context.Context, m Master) (l Limits, err error) {
	c := d.withMaps(m)
	defer c.Close()
	info, untold := m.figures(ctx, "memory") // first, so that the list tells if this limit has just ended
	var list admin.Keyspaces
	unlisted := c.Ask(ctx, &list, "QUORD.KEYSPACE", "LIST")
	l.Caches = slices.DeleteFunc(list.Keyspaces, func(k admin.Keyspace) bool { return k.Limit == nil || !evicts(k.Limit.Policy) })
	if evicts(info["maxmemory_policy"]) {
		l.Whole = &admin.Limit{Counted: 100}
		// A section with a policy always has both numbers, so parsing them cannot fail.
		l.Whole.MaxMemory, _ = strconv.ParseInt(info["maxmemory"], 10, 64)
		l.Whole.Bytes, _ = strconv.ParseInt(info["used_memory_dataset"], 10, 64)
	}
	for _, err := range []error{unlisted, untold} {
		if err != nil && !isBarred(err) {
			return l, err
		}
	}
	hidden := unlisted != nil || untold != nil
	if l.Changes = list.LimitChanges; !hidden && l.Whole == nil && len(l.Caches) == 0 {
		return l, nil
	}
	var ring admin.Ring
	if err := c.Ask(ctx, &ring, "QUORD.RING"); isBarred(err) {
		return l, fmt.Errorf("%w: give it +quord.ring", ErrHiddenLimits)
	} else if err != nil {
		return l, err
	}
	l.Changes = ring.LimitChanges
	if hidden {
		if !ring.NeverEvicts {
			err = fmt.Errorf("%w: give it +info +quord.keyspace|list", ErrHiddenLimits)
		}
		return l, err
	}
	led := 0
	for _, n := range ring.Nodes {
		led += n.Leads
	}
	if l.members, l.Unreported = ring.Nodes, led < ring.Tablets; l.Whole != nil {
		info, err = m.figures(ctx, "memory") // again, because a leader may have reported only since the first time
		size, _ := strconv.ParseInt(info["used_memory_dataset"], 10, 64)
		l.Whole.Bytes = max(l.Whole.Bytes, size)
	}
	return l, err
}

// CheckCounters returns ErrHiddenLimits if a master denies INFO. It is for servers other than Quord, which show their evictions only there.
func (d *Deployment) CheckCounters(ctx context.Context) error {
	masters, err := d.Masters(ctx)
	if i := slices.IndexFunc(masters, func(m Master) bool { return m.Version == "" }); i >= 0 {
		return fmt.Errorf("%w at %s: give it +info", ErrHiddenLimits, masters[i].Addr)
	}
	return err
}

// figures returns sections of a Quord node's INFO. It fails if the node's disk hangs: such a node reports zeros and an empty cluster id.
func (s *Server) figures(ctx context.Context, sections ...any) (map[string]string, error) {
	info, err := s.info(ctx, append(sections, "replication"))
	if err == nil && info["master_replid"] == "" {
		return nil, fmt.Errorf("%s is stalled", s.Addr)
	}
	return info, err
}

// Counter is the number of keys that one process has evicted. Each node of Quord counts those of the tablets that it leads.
type Counter struct {
	Addr string
	Run  string // the run id of a node of Quord, which a restart changes
	Keys int64
	// Late is set by Since if the server was not asked at the earlier look. Keys may then include older evictions.
	Late bool
}

// Evictions holds the eviction counters of all servers at one moment.
type Evictions struct {
	// Counters has the nodes of Quord by their ids, because a proxy may lead to any of them. It has other servers by their addresses.
	Counters map[string]Counter
	// Unasked is the reason why a server that may evict keys is missing, or nil.
	Unasked error
	// RedisEvicts tells that a server other than Quord has a limit with a policy of eviction.
	RedisEvicts bool

	members []admin.Node
}

// Evictions asks the masters. It also asks the other members of a cluster of Quord that has a policy of eviction, or had one before.
func (d *Deployment) Evictions(ctx context.Context, before Evictions) Evictions {
	masters, err := d.Masters(ctx)
	e := Evictions{Counters: map[string]Counter{}, Unasked: err, members: before.members}
	for _, m := range masters {
		if m.quord {
			e.askCluster(ctx, d, m)
			continue
		}
		stats, err := m.Info(ctx, "stats")
		e.note(m.Addr, m.Addr, stats, err)
		memory, _ := m.Info(ctx, "memory") // the error of the stats is noted
		e.RedisEvicts = e.RedisEvicts || memory["maxmemory"] != "0" && evicts(memory["maxmemory_policy"])
	}
	return e
}

func (e *Evictions) askCluster(ctx context.Context, d *Deployment, m Master) {
	ask := func(s *Server) {
		info, err := s.figures(ctx, "server", "stats", "quord")
		e.note(info["node_id"], s.Addr, info, err)
	}
	ask(m.Server)
	if l, err := d.EvictingLimits(ctx, m); err != nil {
		e.Unasked = err
	} else if l.members != nil {
		e.members = l.members
	}
	for _, n := range e.members {
		if _, asked := e.Counters[n.ID]; asked {
			continue
		}
		if n.State == "down" || n.State == "suspect" { // it may be up between two looks
			e.Unasked = cmp.Or(e.Unasked, fmt.Errorf("%s does not answer", n.Addr))
			continue
		}
		ask(d.server(n.Addr))
		if _, asked := e.Counters[n.ID]; !asked {
			e.Unasked = cmp.Or(e.Unasked, fmt.Errorf("%s is not the node %s", n.Addr, n.ID))
		}
	}
}

func (e *Evictions) note(id, addr string, info map[string]string, err error) {
	count := cmp.Or(info["evicted_since_start"], info["evicted_keys"]) // Quord's own field survives CONFIG RESETSTAT
	if n, untold := strconv.ParseInt(count, 10, 64); untold == nil && id != "" {
		e.Counters[id] = Counter{Addr: addr, Run: info["run_id"], Keys: n}
	} else if err != nil && !isBarred(err) {
		e.Unasked = err
	}
}

// Since returns the servers that have evicted keys since an earlier look, with the numbers of these keys. gap is the reason why further
// evictions may have gone unseen, or nil.
func (e Evictions) Since(before Evictions) (evicted []Counter, gap error) {
	if unasked := cmp.Or(e.Unasked, before.Unasked); unasked != nil {
		gap = fmt.Errorf("a server has not told its evictions: %w", unasked)
	}
	for id, earlier := range before.Counters {
		if now, known := e.Counters[id]; !known || now.Run != earlier.Run || now.Keys < earlier.Keys {
			gap = cmp.Or(gap, fmt.Errorf("%s has gone or restarted", earlier.Addr))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(e.Counters)) {
		now := e.Counters[id]
		earlier, known := before.Counters[id]
		if now.Run == earlier.Run && now.Keys >= earlier.Keys {
			now.Keys -= earlier.Keys
		}
		if now.Late = !known; now.Keys > 0 {
			evicted = append(evicted, now)
		}
	}
	return evicted, gap
}

// withMaps returns a client of a master that speaks RESP3, and so can read maps.
func (d *Deployment) withMaps(m Master) *client.Client {
	login := m.Login
	login.Protocol, login.Greetings = 3, d.login.Greetings
	return client.New(login, client.ReplyTimeout)
}

// evicts reports whether a maxmemory-policy is another one than noeviction.
func evicts(policy string) bool { return strings.Contains(policy, "-") }
