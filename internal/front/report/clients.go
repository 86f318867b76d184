package report

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
)

// leastGroups is the number of groups that a node reports at least. A group that is small on each node may be large in all.
const leastGroups = 200

func ownClients(all []admin.Connection, rows int) answer {
	rows = min(rows, MaxCount)
	groups := make([]admin.ClientGroup, len(all))
	var earlierTool *admin.Connection
	for i := range all {
		c := &all[i]
		c.Name, c.Library = shortened(c.Name, maxName), shortened(c.Library, maxName)
		groups[i] = admin.ClientGroup{Host: c.Addr, User: c.User, Name: c.Name, Library: c.Library, Connections: 1, Commands: c.Commands}
		if host, _, err := net.SplitHostPort(c.Addr); err == nil {
			groups[i].Host = host
		}
		if c.Blocked {
			groups[i].Blocked = 1
		}
		if c.Name == role.EarlierToolName {
			found := *c // busiest reorders the list
			earlierTool = &found
		}
	}
	return answer{Total: len(all), Groups: largestGroups(groups, max(rows, leastGroups)), Connections: busiest(all, rows), EarlierTool: earlierTool}
}

// largestGroups adds up the groups that have the same names, and returns the n largest ones.
func largestGroups(parts []admin.ClientGroup, n int) []admin.ClientGroup {
	var sums []admin.ClientGroup
	positions := map[[4]string]int{}
	for _, p := range parts {
		names := [4]string{p.Host, p.User, p.Name, p.Library}
		at, known := positions[names]
		if !known {
			positions[names], sums = len(sums), append(sums, p)
			continue
		}
		sums[at].Connections += p.Connections
		sums[at].Blocked += p.Blocked
		sums[at].Commands += p.Commands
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
	out := admin.Clients{Missing: missing}
	for _, a := range answers {
		out.Total, out.Groups = out.Total+a.Total, append(out.Groups, a.Groups...)
		for _, c := range a.Connections {
			c.Node = a.node
			out.Connections = append(out.Connections, c)
		}
		if a.EarlierTool != nil {
			out.EarlierTool, a.EarlierTool.Node = a.EarlierTool, a.node
		}
	}
	out.Groups, out.Connections = largestGroups(out.Groups, count), busiest(out.Connections, count)
	return out, nil
}
