package main

import (
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/front/report"
)

func (a *app) clients() *cobra.Command {
	var count int
	cmd := &cobra.Command{
		Use:   "clients",
		Short: "Who is connected to any node",
		Long: "Show the clients of all nodes: the groups that cost the most now, all groups, and the connections with the most commands.\n" +
			"A group has the same host, user, name and library.\n" +
			"The exit code is 1 if a node has not answered.",
		Example: "  quord clients --addr 10.0.0.1:6379\n  quord clients --count 100 --json",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().IntVar(&count, "count", report.DefaultCount, "the number of groups, and of connections")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkRange("--count", count, report.MaxCount); err != nil {
			return err
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var all admin.Clients
		err := c.Ask(cmd.Context(), &all, "QUORD.CLIENTS", "COUNT", count)
		switch {
		case err != nil:
		case t.asJSON:
			err = printJSON(a.out, all)
		default:
			err = printClients(a.out, all)
		}
		if err != nil {
			return err
		}
		return incomplete(all.Missing)
	}
	return cmd
}

func printClients(w io.Writer, all admin.Clients) error {
	fmt.Fprintf(w, "%s\n\n", plural(all.Total, "connection"))
	if err := printCostliest(w, all.Costliest); err != nil {
		return err
	}
	rows := [][]string{{"HOST", "USER", "NAME", "LIBRARY", "CONNECTIONS", "BLOCKED", "COMMANDS"}}
	for _, g := range all.Groups {
		rows = append(rows, []string{
			printable(orDash(g.Host)), printable(g.User), printable(orDash(g.Name)), printable(orDash(g.Library)),
			strconv.Itoa(g.Connections), strconv.Itoa(g.Blocked), strconv.FormatInt(g.Commands, 10),
		})
	}
	if err := table(w, rows); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if len(all.Connections) < all.Total {
		fmt.Fprintf(w, "the %d with the most commands:\n", len(all.Connections))
	}
	rows = [][]string{{"NODE", "ID", "CLIENT", "USER", "NAME", "DB", "AGE", "IDLE", "COMMANDS", "IN", "OUT", "LAST"}}
	for _, c := range all.Connections {
		last := printable(orDash(c.LastCommand))
		if c.Blocked {
			last += " (blocked)"
		}
		rows = append(rows, []string{
			short(c.Node), strconv.FormatInt(c.ID, 10), printable(orDash(c.Addr)), printable(c.User), printable(orDash(c.Name)), strconv.Itoa(c.Database),
			seconds(c.AgeSec), seconds(c.IdleSec), strconv.FormatInt(c.Commands, 10), bytesText(c.BytesIn), bytesText(c.BytesOut), last,
		})
	}
	return table(w, rows)
}

func printCostliest(w io.Writer, groups []admin.ClientGroup) error {
	if len(groups) == 0 {
		return nil
	}
	fmt.Fprintln(w, "the costliest of the last seconds:")
	rows := [][]string{{"HOST", "USER", "NAME", "LIBRARY", "CONNECTIONS", "COMMANDS/S", "BYTES", "WORK"}}
	for _, g := range groups {
		rows = append(rows, []string{
			printable(orDash(g.Host)), printable(g.User), printable(orDash(g.Name)), printable(orDash(g.Library)), strconv.Itoa(g.Connections),
			strconv.FormatInt(g.Load.CommandsPerSecond, 10), bytesPerSecond(g.Load.BytesPerSecond), millisText(g.Load.WorkMicrosPerSecond) + "/s",
		})
	}
	if err := table(w, rows); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w)
	return err
}
