package report

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
)

// leastGroups is the number of groups that a node reports at least. A group that is small on each node may be large in all.
const leastGroups = 200

// groupNames identify a group of connections.
type groupNames struct{ host, user, name, library string }

func namesOf(c *admin.Connection) groupNames {
	host, _, err := net.SplitHostPort(c.Addr)
	if err != nil {
		host = c.Addr
	}
	return groupNames{host, c.User, shortened(c.Name, maxName), shortened(c.Library, maxName)}
}

func (n groupNames) group() admin.ClientGroup {
	return admin.ClientGroup{Host: n.host, User: n.user, Name: n.name, Library: n.library}
}

// ownClients describes the open connections, and the loads of the closed ones.
func ownClients(all []admin.Connection, closed []admin.ClientGroup, rows int) answer {
	rows = min(rows, MaxCount)
	groups := make([]admin.ClientGroup, len(all))
	for i := range all {
		c := &all[i]
		groups[i] = namesOf(c).group()
		groups[i].Connections, groups[i].Commands, groups[i].Load = 1, c.Commands, c.Load
		c.Name, c.Library = groups[i].Name, groups[i].Library
		if c.Blocked {
			groups[i].Blocked = 1
		}
	}
	groups = largestGroups(append(groups, closed...), len(groups)+len(closed))
	return answer{
		Total:  len(all),
		Groups: firstAndCostliest(groups, max(rows, leastGroups), groupLoad), Connections: firstAndCostliest(busiest(all, len(all)), rows, connectionLoad),
	}
}

func groupLoad(g admin.ClientGroup) admin.Load     { return g.Load }
func connectionLoad(c admin.Connection) admin.Load { return c.Load }

// costliest returns up to n elements that have a load, the one with the highest cost first.
func costliest[T any](list []T, n int, load func(T) admin.Load) []T {
	list = slices.DeleteFunc(slices.Clone(list), func(e T) bool { return load(e).Cost() == 0 })
	slices.SortStableFunc(list, func(a, b T) int { return cmp.Compare(load(b).Cost(), load(a).Cost()) })
	return first(list, n)
}

// firstAndCostliest returns the first n elements, and the n costliest of the others.
func firstAndCostliest[T any](list []T, n int, load func(T) admin.Load) []T {
	return append(first(list, n), costliest(list[min(n, len(list)):], n, load)...)
}

// largestGroups adds up the groups that have the same names, and returns the n largest ones.
func largestGroups(parts []admin.ClientGroup, n int) []admin.ClientGroup {
	var sums []admin.ClientGroup
	positions := map[groupNames]int{}
	for _, p := range parts {
		names := groupNames{p.Host, p.User, p.Name, p.Library}
		at, known := positions[names]
		if !known {
			positions[names], sums = len(sums), append(sums, p)
			continue
		}
		sums[at].Connections += p.Connections
		sums[at].Blocked += p.Blocked
		sums[at].Commands += p.Commands
		sums[at].Load.Add(p.Load)
	}
	slices.SortStableFunc(sums, func(a, b admin.ClientGroup) int {
		return cmp.Or(cmp.Compare(b.Connections, a.Connections), cmp.Compare(b.Commands, a.Commands))
	})
	return first(sums, n)
}

// busiest returns the n connections that have sent the most commands. It reorders the list.
func busiest(list []admin.Connection, n int) []admin.Connection {
	slices.SortStableFunc(list, func(a, b admin.Connection) int { return cmp.Compare(b.Commands, a.Commands) })
	return first(list, n)
}

// Clients returns count groups and count connections of all nodes. The viewer needs the right to CLIENT LIST.
func (r *Reports) Clients(ctx context.Context, v Viewer, count int) (admin.Clients, error) {
	if err := v.Require(0, "CLIENT", "LIST"); err != nil {
		return admin.Clients{}, err
	}
	answers, missing, err := r.gather(ctx, count, func(rows int) question { return question{Clients: rows} })
	if err != nil {
		return admin.Clients{}, err
	}
	out := admin.Clients{Missing: missing, Users: r.sumUsers(v, answers)}
	for _, a := range answers {
		out.Total, out.Groups = out.Total+a.Total, append(out.Groups, a.Groups...)
		for _, c := range a.Connections {
			c.Node = a.node
			out.Connections = append(out.Connections, c)
		}
	}
	groups := largestGroups(out.Groups, len(out.Groups))
	out.Costliest, out.CostliestConnections = costliest(groups, count, groupLoad), costliest(out.Connections, count, connectionLoad)
	groups = slices.DeleteFunc(groups, func(g admin.ClientGroup) bool { return g.Connections == 0 })
	out.Groups, out.Connections = first(groups, count), busiest(out.Connections, count)
	return out, nil
}
