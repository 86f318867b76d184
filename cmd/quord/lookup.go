package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
)

func (a *app) lookup() *cobra.Command {
	var mode string
	var trace bool
	var database int
	cmd := &cobra.Command{
		Use:   "lookup KEY",
		Short: "Where a key lies: slot, tablet, identifier, leader, replicas",
		Long: "Show the location of a key: its slot, tablet and identifier on the ring, the leader and the replicas, and the nodes\n" +
			"that should have replicas (targets). The node at --addr also looks up the key on the ring, and reports the path. In\n" +
			"iterative mode it queries each hop itself; in recursive mode each hop queries the next one.\n\n" +
			"The level is that of reads in the key's keyspace. A read through the node at --addr is answered by the replica at\n" +
			"\"read from\".",
		Example: "  quord lookup greeting --trace --mode recursive",
		Args:    args(cobra.ExactArgs(1)),
	}
	t := a.targetFlags(cmd)
	cmd.Flags().StringVar(&mode, "mode", "iterative", "iterative or recursive")
	cmd.Flags().IntVar(&database, "db", 0, "the key's database, a `number`")
	cmd.Flags().BoolVar(&trace, "trace", false, "print each hop with its time")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if mode != "iterative" && mode != "recursive" {
			return usagef("--mode %q: want iterative or recursive", mode)
		}
		c := t.dial(client.ReplyTimeout)
		defer c.Close()
		if database != 0 {
			if _, err := c.Do(cmd.Context(), "SELECT", database); err != nil {
				return err
			}
		}
		var l admin.Lookup
		if err := c.Ask(cmd.Context(), &l, "QUORD.LOOKUP", args[0], strings.ToUpper(mode)); err != nil {
			return err
		}
		if t.asJSON {
			l.Replicas, l.Targets, l.Path = notNull(l.Replicas), notNull(l.Targets), notNull(l.Path)
			return printJSON(a.out, l)
		}
		leader, reader := "none at the moment", "no node at the moment"
		if l.Leader != nil {
			leader = nodeText(*l.Leader)
		}
		if l.Reader != nil {
			reader = nodeText(*l.Reader)
		}
		err := table(a.out, [][]string{
			{"key", printable(args[0])},
			{"slot", strconv.Itoa(l.Slot)},
			{"tablet", fmt.Sprintf("%d, slots %d to %d", l.Tablet, l.Slots[0], l.Slots[1])},
			{"identifier", l.ID},
			{"level", l.Level},
			{"read from", reader},
			{"epoch", strconv.FormatUint(l.Epoch, 10)},
			{"leader", leader},
			{"replicas", nodesText(l.Replicas)},
			{"targets", nodesText(l.Targets)},
			{"found in", fmt.Sprintf("%s, %s", plural(l.Hops, "hop"), l.Mode)},
		})
		if err != nil || !trace {
			return err
		}
		rows := [][]string{{"HOP", "NODE", "ADDR", "TIME"}}
		for i, h := range l.Path {
			rows = append(rows, []string{strconv.Itoa(i + 1), short(h.ID), orDash(h.Addr), fmt.Sprintf("%d us", h.RTTus)})
		}
		fmt.Fprintln(a.out)
		return table(a.out, rows)
	}
	return cmd
}

func nodeText(p admin.NodeAddr) string { return short(p.ID) + " " + orDash(p.Addr) }

func nodesText(list []admin.NodeAddr) string {
	if len(list) == 0 {
		return "-"
	}
	words := make([]string, len(list))
	for i, p := range list {
		words[i] = nodeText(p)
	}
	return strings.Join(words, ", ")
}

// notNull returns an empty list instead of nil, so that JSON contains [] and not null.
func notNull[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
