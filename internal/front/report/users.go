package report

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/acl"
)

// Totals holds the counts of each user at this node, since its start.
type Totals struct {
	mu    sync.Mutex
	users map[string]*total // guarded by mu: by name
}

type total struct {
	now     Counts
	periods [2]Counts // at the beginning of the two periods of Loads
}

// Add adds counts to those of a user.
func (t *Totals) Add(user string, c Counts) {
	if c == (Counts{}) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.users == nil {
		t.users = map[string]*total{}
	}
	if t.users[user] == nil {
		t.users[user] = &total{}
	}
	t.users[user].now = t.users[user].now.plus(c)
}

// BeginPeriod is that of Loads. It forgets the users that no longer exist.
func (t *Totals) BeginPeriod(exists func(user string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.users, func(name string, _ *total) bool { return !exists(name) })
	for _, u := range t.users {
		u.periods = [2]Counts{u.periods[1], u.now}
	}
}

// Of returns the counts of a user since the start, and those in the time that Loads covers.
func (t *Totals) Of(user string) (all, recent Counts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.users[user]; u != nil {
		return u.now, u.now.Since(u.periods[0])
	}
	return all, recent
}

// User is a user at one node.
type User struct {
	Name        string
	Limits      acl.Limits
	Connections int
	// Total counts since the start of the node, and Recent for the time that Loads covers.
	Total, Recent Counts
}

func (u *User) figures(covered time.Duration) admin.UserLoad {
	rate, load := perSecond(covered), u.Recent.Over(covered)
	return admin.UserLoad{
		Name: u.Name, Limits: admin.UserLimits{MaxClients: u.Limits.Clients, MaxWorkMicrosPerSecond: u.Limits.Work}, Connections: u.Connections,
		CommandsPerSecond: load.CommandsPerSecond, BytesPerSecond: load.BytesPerSecond, WorkMicrosPerSecond: rate(u.Recent.Cost().Microseconds()),
		HeldMicrosPerSecond: rate(u.Recent.Held.Microseconds()), Refused: u.Total.Refused,
	}
}

func isActive(u *admin.UserLoad) bool {
	return u.Connections > 0 || u.BytesPerSecond > 0 || u.Refused > 0
}

// ownUsers returns the figures of the n busiest users of this node.
func (r *Reports) ownUsers(n int) (active []admin.UserLoad) {
	covered := r.Loads.Covered(r.cfg.Now())
	for _, u := range r.cfg.Users() {
		if figures := u.figures(covered); isActive(&figures) {
			active = append(active, figures)
		}
	}
	slices.SortStableFunc(active, byWork)
	return first(active, n)
}

func byWork(a, b admin.UserLoad) int {
	return cmp.Or(cmp.Compare(b.WorkMicrosPerSecond, a.WorkMicrosPerSecond), cmp.Compare(b.Connections, a.Connections))
}

// sumUsers adds up the figures of all nodes. It names the idle users only to a viewer who may list the users.
func (r *Reports) sumUsers(v Viewer, answers []answer) []admin.UserLoad {
	sums, byName := []admin.UserLoad{}, map[string]int{}
	for i, u := range r.cfg.Users() {
		sums = append(sums, (&User{Name: u.Name, Limits: u.Limits}).figures(0))
		byName[u.Name] = i
	}
	for _, a := range answers {
		for _, u := range a.Users {
			if i, exists := byName[u.Name]; exists {
				sums[i].Add(u)
			}
		}
	}
	if v.Require(0, "ACL", "USERS") != nil {
		sums = slices.DeleteFunc(sums, func(u admin.UserLoad) bool { return !isActive(&u) })
	}
	slices.SortStableFunc(sums, byWork)
	return sums
}
