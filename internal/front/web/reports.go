package web

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/visible"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/front/usage"
)

const (
	// reportRows is the number of slow commands, and of clients, on a page.
	reportRows = 50
	// usageSample is small enough for queryTimeout.
	usageSample = 20_000
)

// slowlog answers like QUORD.SLOWLOG.
func (c *Console) slowlog(q *query) (any, error) {
	log, err := c.cfg.Server().Reports().Slowlog(q.ctx, q.visitor.Viewer(), report.SlowlogOptions{Count: reportRows, Slowest: q.Get("order") == "slowest"})
	for _, list := range [][]admin.SlowCommand{log.Commands, log.Culprits} {
		for i := range list {
			s := &list[i]
			displayAll(&s.User, &s.Addr, &s.Name)
			for k := range s.Args {
				s.Args[k] = shorten(s.Args[k], maxText, visible.Word)
			}
		}
	}
	return log, err
}

// clients answers like QUORD.CLIENTS.
func (c *Console) clients(q *query) (any, error) {
	all, err := c.cfg.Server().Reports().Clients(q.ctx, q.visitor.Viewer(), reportRows)
	for _, list := range [][]admin.ClientGroup{all.Groups, all.Costliest} {
		for i := range list {
			g := &list[i]
			displayAll(&g.Host, &g.User, &g.Name, &g.Library)
		}
	}
	for _, list := range [][]admin.Connection{all.Connections, all.CostliestConnections} {
		for i := range list {
			n := &list[i]
			displayAll(&n.Addr, &n.User, &n.Name, &n.Library)
		}
	}
	all.Users = all.Users[:min(len(all.Users), reportRows)]
	for i := range all.Users {
		displayAll(&all.Users[i].Name)
	}
	return all, err
}

// readUsage answers like QUORD.USAGE for all databases.
func readUsage(q *query) (any, error) {
	prefix := q.Get("prefix")
	if len(prefix) > usage.MaxPrefix {
		return nil, &failure{http.StatusBadRequest, fmt.Sprintf("the prefix has %d bytes, and may have %d", len(prefix), usage.MaxPrefix)}
	}
	u, err := q.visitor.Usage(q.ctx, usage.Options{Prefix: prefix, Database: -1, Depth: usage.DefaultDepth, Sample: usageSample})
	displayPrefixes(u.Databases)
	return u, err
}

func displayPrefixes(list []admin.PrefixUsage) {
	for i := range list {
		displayAll(&list[i].Prefix)
		displayPrefixes(list[i].Children)
	}
}

// changeEvents returns the events for the flushes and the changes of settings and users, as far as the visitor may see them.
func (c *Console) changeEvents(v *server.Visitor) []event {
	events := []event{}
	for _, change := range c.cfg.Server().Reports().Changes.List(v.Viewer()) {
		e := event{TimeMillis: change.TimeMillis, Tone: "warn"}
		e.Command = message(strings.TrimSpace(strings.ToUpper(strings.ReplaceAll(change.Command, "|", " ")) + " " + change.Args))
		if change.Command == "flushdb" {
			e.Text = fmt.Sprintf("in database %d ", change.Database)
		}
		if change.User != "" {
			e.Text += fmt.Sprintf("by user %s from %s ", display(change.User), display(cmp.Or(change.Addr, "this machine")))
		}
		e.Text += "at node " + shortID(change.Node)
		if change.Count > 1 {
			e.Text += fmt.Sprintf(", %d times", change.Count)
		}
		if change.Outcome != "OK" {
			e.Text += ", with the answer " + message(change.Outcome)
		}
		events = append(events, e)
	}
	return events
}
