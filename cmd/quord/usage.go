package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/front/usage"
)

func (a *app) usage() *cobra.Command {
	var depth, sample int
	cmd := &cobra.Command{
		Use:   "usage [PREFIX]",
		Short: "Keys and bytes by prefix, as a tree",
		Long: "Show which prefixes hold the keys and bytes of the cluster, as far as the user may read them. Bytes are those of MEMORY USAGE:\n" +
			"one replica, before compression. Beyond --sample keys, the figures are estimates.\n" +
			"The exit code is 1 if a tablet has not answered.",
		Example: "  quord usage --addr 10.0.0.1:6379\n  quord usage cache: --depth 2 --db 0",
		Args:    args(cobra.MaximumNArgs(1)),
	}
	t := a.targetFlags(cmd)
	t.databaseFlag(cmd, -1, "only this database; -1 is all")
	cmd.Flags().IntVar(&depth, "depth", usage.DefaultDepth, "the levels of the tree")
	cmd.Flags().IntVar(&sample, "sample", usage.DefaultSample, "about the most `keys` with the prefix that are measured")
	cmd.RunE = func(cmd *cobra.Command, given []string) error {
		prefix := strings.Join(given, "")
		if err := errors.Join(checkRange("--depth", depth, usage.MaxDepth), checkRange("--sample", sample, usage.MaxSample)); err != nil {
			return err
		}
		if len(prefix) > usage.MaxPrefix {
			return usagef("the prefix has %d bytes: want at most %d", len(prefix), usage.MaxPrefix)
		}
		command := []any{"QUORD.USAGE", "PREFIX", prefix, "DEPTH", depth, "SAMPLE", sample}
		if t.database >= 0 {
			command = append(command, "DB", t.database)
		}
		c := t.dial(usage.Timeout + client.ReplyTimeout)
		defer c.Close()
		var u admin.Usage
		err := c.Ask(cmd.Context(), &u, command...)
		switch {
		case err != nil:
		case t.asJSON:
			err = printJSON(a.out, u)
		default:
			err = printUsage(a.out, u)
		}
		if err != nil {
			return err
		}
		return a.reportMissingTablets(u)
	}
	return cmd
}

func printUsage(w io.Writer, u admin.Usage) error {
	if u.Share < 1 {
		fmt.Fprintf(w, "estimated from a sample: %.3g%% of the largest database\n", 100*u.Share)
		if u.MostKeys > 0 {
			fmt.Fprintf(w, "the --memory of this node limits a sample to %d keys\n", u.MostKeys)
		}
		fmt.Fprintln(w)
	}
	if len(u.Databases) == 0 && len(u.MissingTablets) > 0 {
		return nil
	}
	if len(u.Databases) == 0 && u.Share < 1 {
		_, err := fmt.Fprintf(w, "the sample has no such key that the user may read; there may be up to about %.0f. Try a larger --sample\n", 3/u.Share)
		return err
	}
	if len(u.Databases) == 0 {
		_, err := fmt.Fprintln(w, "found no such key that the user may read")
		return err
	}
	var total int64
	for _, root := range u.Databases {
		total += root.Bytes
	}
	rows := [][]string{{"PREFIX", "KEYS", "SIZE", "SHARE", "MEASURED"}}
	var add func(name string, p admin.PrefixUsage, indent string)
	add = func(name string, p admin.PrefixUsage, indent string) {
		rows = append(rows, []string{
			indent + name, strconv.FormatInt(p.Keys, 10), bytesText(p.Bytes), fmt.Sprintf("%.1f%%", 100*float64(p.Bytes)/float64(max(total, 1))),
			strconv.FormatInt(p.Measured, 10),
		})
		rest := admin.PrefixUsage{Keys: p.Keys, Bytes: p.Bytes, Measured: p.Measured}
		for _, child := range p.Children {
			add(prefixText(child), child, indent+"  ")
			rest.Keys, rest.Bytes, rest.Measured = rest.Keys-child.Keys, rest.Bytes-child.Bytes, rest.Measured-child.Measured
		}
		if len(p.Children) > 0 && rest.Measured > 0 {
			add("(others)", rest, indent+"  ")
		}
	}
	for _, root := range u.Databases {
		name := fmt.Sprint("database ", root.Database)
		if root.Prefix != "" {
			name += ", " + prefixText(root)
		}
		add(name, root, "")
	}
	for i := 0; u.Share >= 1 && i < len(rows); i++ {
		rows[i] = rows[i][:len(rows[i])-1] // all keys are measured
	}
	return table(w, rows)
}

// prefixText marks a prefix with a star, unlike the name of a key.
func prefixText(p admin.PrefixUsage) string {
	if p.IsKey {
		return printable(p.Prefix)
	}
	return printable(p.Prefix) + "*"
}

// reportMissingTablets names the nodes that are not up, and returns an error if the usage lacks tablets.
func (a *app) reportMissingTablets(u admin.Usage) error {
	const shown = 8
	if len(u.MissingTablets) == 0 {
		for _, n := range u.Missing {
			fmt.Fprintf(a.err, "quord: %s; other replicas have answered for it\n", escaped(missingText(n)))
		}
		return nil
	}
	var numbers []string
	for _, t := range u.MissingTablets[:min(len(u.MissingTablets), shown)] {
		numbers = append(numbers, strconv.Itoa(t.Tablet))
	}
	if len(u.MissingTablets) > shown {
		numbers = append(numbers, "...")
	}
	return errors.Join(incomplete(u.Missing), fmt.Errorf("incomplete: keys of %s are missing (%s): %s",
		plural(len(u.MissingTablets), "tablet"), strings.Join(numbers, ", "), u.MissingTablets[0].Why))
}
