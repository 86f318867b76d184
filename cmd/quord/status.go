package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/visible"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/node/config"
)

func (a *app) status() *cobra.Command {
	var wait string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Whether the cluster is healthy, and why not",
		Long: "Show whether the cluster is healthy, the reasons if it is not, the largest and busiest tablets, hot keys, indexes, and\n" +
			"background work, as seen by the node at --addr.\n" +
			"The exit code is 0 even if the cluster is not healthy; scripts can read `healthy` from --json. `--wait healthy`\n" +
			"returns when the cluster is healthy, or with exit code 1 after --timeout, and prints the reason for waiting.",
		Example: "  quord status --addr 10.0.0.1:6379\n  quord status --wait healthy --timeout 5m",
		Args:    args(cobra.NoArgs),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().StringVar(&wait, "wait", "", "return once the cluster is in this `state`: healthy")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "how long --wait waits; 0 is without end")
	config.AcceptDays(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case cmd.Flags().Changed("wait") && wait != "healthy":
			return usagef("--wait %q: want healthy", wait)
		case timeout < 0 || timeout > 0 && wait == "":
			return usagef("--timeout %v: want 0 or more, together with --wait healthy", timeout)
		}
		within := client.ReplyTimeout
		if timeout > 0 {
			within = min(within, timeout)
		}
		c := t.dial(within)
		defer c.Close()
		var s admin.Status
		var err error
		if wait == "" {
			err = c.Ask(cmd.Context(), &s, "QUORD.STATUS")
		} else {
			s, err = a.awaitHealthy(cmd.Context(), c, timeout)
		}
		if err != nil {
			return err
		}
		if t.asJSON {
			s.Why, s.Workers, s.LargestTablets = notNull(s.Why), notNull(s.Workers), notNull(s.LargestTablets)
			s.Upgrade.Nodes, s.HotKeys = notNull(s.Upgrade.Nodes), notNull(s.HotKeys)
			s.Transactions.BusiestPrefixes = notNull(s.Transactions.BusiestPrefixes)
			if s.Search != nil {
				s.Search.Indexes, s.Search.Missing = notNull(s.Search.Indexes), notNull(s.Search.Missing)
			}
			return printJSON(a.out, s)
		}
		return a.printStatus(s)
	}
	return cmd
}

func (a *app) printStatus(s admin.Status) error {
	if s.Healthy {
		fmt.Fprintln(a.out, "healthy")
	} else {
		fmt.Fprintln(a.out, "not healthy")
		for _, why := range s.Why {
			fmt.Fprintf(a.out, "  %s\n", why)
		}
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(a.out, "warning  %s\n", warning)
	}
	fmt.Fprintf(a.out, "nodes    %s\n", nodeCounts(s.Nodes))
	if s.EmptyNodes != nil {
		fmt.Fprintf(a.out, "empty    %s\n", s.EmptyNodes.Why)
	}
	fmt.Fprintf(a.out, "tablets  %s\n", tabletCounts(s.Tablets))
	fmt.Fprintf(a.out, "data     %s\n", dataCounts(s.Tablets))
	if s.HistoryBytes > 0 && s.Settings != nil {
		fmt.Fprintf(a.out, "history  %s of changes, with `quord set history %s`\n", bytesText(s.HistoryBytes), s.Settings.History)
	}
	printLatency(a.out, &s)
	printScrub(a.out, s.Scrub)
	printSearch(a.out, s.Search)
	fmt.Fprintf(a.out, "time     %s\n", tabletTime(s.Time))
	printLinks(a.out, &s)
	printBackups(a.out, s.Backups, time.Now())
	printUpgrade(a.out, s.Upgrade)
	printTransactions(a.out, &s.Transactions)
	offerTogether(a.out, &s)
	printPlainClients(a.out, s.PlainClients)
	if slow := s.SlowestScript; slow.Name != "" {
		fmt.Fprintf(a.out, "scripts  the slowest of the last hour took %d ms: %s\n", slow.Millis, slow.Name)
	}
	if l := s.LargestCollection; l != nil {
		fmt.Fprintf(a.out, "largest  %s %s with %s, %s", l.Type, printable(l.Key), plural(l.Elements, "element"), bytesText(l.Bytes))
		if l.Database != 0 {
			fmt.Fprintf(a.out, ", in database %d", l.Database)
		}
		fmt.Fprintln(a.out)
	}
	printHotKeys(a.out, s.HotKeys)
	if l := s.LargestSlot; l != nil {
		fmt.Fprintf(a.out, "together %s in slot %d of tablet %d, %s, %s\n", keyspaceNames(l.Keyspaces), l.Slot, l.Tablet, plural(l.Keys, "key"), bytesText(l.Bytes))
	}
	printFamilies(a.out, s.Families)
	if err := indexTable(a.out, s.Search); err != nil {
		return err
	}
	if err := tabletTable(a.out, s.LargestTablets, s.Tablets.Total); err != nil || len(s.Workers) == 0 {
		return err
	}
	rows := [][]string{{"WORKER", "STATE", "DONE", "RATE", "TIME LEFT", "WAITS FOR"}}
	for _, w := range s.Workers {
		rows = append(rows, []string{w.Name, w.State, amount(w), rate(w), left(w), orDash(w.Why)})
	}
	fmt.Fprintln(a.out)
	return table(a.out, rows)
}

// printFamilies describes the prefixes that the cluster has learned, and the first ones that it could learn.
func printFamilies(w io.Writer, f *admin.FamilyStatus) {
	const shown = 5
	if f == nil {
		return
	}
	if f.Learned > 0 {
		fmt.Fprintf(w, "learned  %d of the prefixes, each kept in one slot: see `quord keyspace list`\n", f.Learned)
	}
	var names []string
	for _, p := range f.Proposed[:min(len(f.Proposed), shown)] {
		names = append(names, fmt.Sprintf("%s (%.0f/s)", visible.Quoted(p.Prefix), p.CommandsPerSecond))
	}
	if len(names) > 0 {
		fmt.Fprintf(w, "related  commands use several keys of %s together: %s\n", strings.Join(names, ", "), f.Advice)
	}
}

// keyspaceNames names the keyspaces that are kept together in a slot.
func keyspaceNames(names []admin.KeyspaceName) string {
	var parts []string
	for _, n := range names {
		if n.Prefix == "" {
			parts = append(parts, fmt.Sprintf("database %d", n.DB))
		} else {
			parts = append(parts, "prefix "+visible.Quoted(n.Prefix))
		}
	}
	return strings.Join(parts, " and ")
}

func nodeCounts(n admin.NodeCounts) string {
	return fmt.Sprintf("%d up, %d suspect, %d down", n.Up, n.Suspect, n.Down)
}

func tabletCounts(t admin.TabletCounts) string {
	text := fmt.Sprintf("%d, of which %d under-replicated, %d unavailable, %d moving", t.Total, t.UnderReplicated, t.Unavailable, t.Moving)
	if t.Splitting > 0 {
		text += fmt.Sprintf(", %d being split", t.Splitting)
	}
	return text
}

// dataCounts describes the amount of data. Only leaders report it, so the text names the tablets that are left out.
func dataCounts(t admin.TabletCounts) string {
	text := bytesText(t.Bytes) + " in " + plural(t.Keys, "key")
	if t.Unavailable > 0 {
		text += ", not counting the data of " + plural(t.Unavailable, "tablet") + " without a leader"
	}
	return text
}

// tabletTime describes the difference between the time of tablets and the clocks.
func tabletTime(t admin.TabletTime) string {
	if ms := t.AheadMillis; -1000 < ms && ms < 1000 {
		return "as the clocks"
	}
	return admin.FormatAhead(t.AheadMillis)
}

func amount(w admin.Worker) string {
	if w.Total == 0 {
		return "-"
	}
	return fmt.Sprintf("%d of %d", w.Done, w.Total)
}

func rate(w admin.Worker) string {
	if w.BytesPerSec == 0 {
		return "-"
	}
	return bytesPerSecond(w.BytesPerSec)
}

func left(w admin.Worker) string {
	if w.EtaSec == 0 {
		return "-"
	}
	return seconds(w.EtaSec)
}

// busy describes the active workers in one line.
func busy(s admin.Status) string {
	var parts []string
	for _, w := range s.Workers {
		if w.State != "running" && w.State != "waiting" {
			continue
		}
		part := w.Name
		if w.Total > 0 {
			part += " " + amount(w)
		}
		if w.BytesPerSec > 0 {
			part += ", " + rate(w)
		}
		if w.EtaSec > 0 {
			part += ", " + left(w) + " left"
		}
		if w.State == "waiting" && w.Why != "" {
			part += ", waits for " + w.Why
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "; ")
}

// printScrub prints the age of the oldest scrub, unless all nodes have just checked their data.
func printScrub(out io.Writer, s *admin.Scrub) {
	if s == nil || s.AgeSeconds < 60 {
		return
	}
	text := "scrub    the last check of all data on node %s ended %s ago\n"
	if s.FirstRound {
		text = "scrub    the first check of all data on node %s began %s ago\n"
	}
	fmt.Fprintf(out, text, s.Node, seconds(s.AgeSeconds))
}
