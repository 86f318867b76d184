package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

func (a *app) ring() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ring",
		Short: "Nodes in ring order, and the largest and busiest tablets",
		Long: "Show the nodes in ring order, and then the tablets with their sizes, their reads and writes per second, and their work as a\n" +
			"share of one core. Of many tablets, only the largest and busiest ones are shown; --json lists all.",
		Example: "  quord ring --addr 10.0.0.1:6379",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		var r admin.Ring
		if err := c.Ask(cmd.Context(), &r, "QUORD.RING", "TABLETS"); err != nil {
			return err
		}
		if t.asJSON {
			r.Nodes, r.TabletList, r.Upgrade.Nodes = notNull(r.Nodes), notNull(r.TabletList), notNull(r.Upgrade.Nodes)
			return printJSON(a.out, r)
		}
		fmt.Fprintf(a.out, "cluster %s: %s, %s, %s of each\n",
			r.Cluster, plural(len(r.Nodes), "node"), plural(r.Tablets, "tablet"), replicas(r.Replicas))
		printUpgrade(a.out, r.Upgrade)
		fmt.Fprintln(a.out)
		rows := [][]string{{"NODE", "ADDR", "PEER ADDR", "STATE", "ZONE", "WEIGHT", "TOKENS", "SHARE", "LEADS", "HOLDS", "VERSION"}}
		for _, n := range r.Nodes {
			rows = append(rows, []string{
				short(n.ID), orDash(n.Addr), orDash(n.PeerAddr), n.State, orDash(n.Zone), strconv.FormatFloat(n.Weight, 'g', -1, 64),
				strconv.Itoa(n.Tokens), fmt.Sprintf("%.1f%%", n.Share*100), strconv.Itoa(n.Leads), strconv.Itoa(n.Holds),
				orDash(n.Version),
			})
		}
		if err := table(a.out, rows); err != nil {
			return err
		}
		return tabletTable(a.out, r.TabletList, r.Tablets)
	}
	return cmd
}

func replicas(n int) string { return plural(n, "replica") }
