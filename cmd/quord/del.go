package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/pattern"
)

// delBatch is the maximum number of keys in one DEL.
const delBatch = 1000

func (a *app) del() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "del KEY...",
		Short: "Delete keys, or all that match a pattern",
		Long: "Delete the named keys. With --match, delete all keys of the database that match a pattern instead; keys that are\n" +
			"created meanwhile may stay. `quord scan --match` lists them.",
		Example: "  quord del greeting\n  quord del --match 'bull:*' --dry-run",
	}
	t := a.targetFlags(cmd)
	t.databaseFlag(cmd, 0, "the keys' database, a `number`")
	replicas := replicasFlag(cmd)
	patterns := matchFlag(cmd, "delete the keys")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show how many keys would be deleted")
	cmd.Args = func(cmd *cobra.Command, given []string) error {
		switch {
		case !cmd.Flags().Changed("match"):
			return args(cobra.MinimumNArgs(1))(cmd, given)
		case slices.Contains(*patterns, ""):
			return usagef("--match is empty: want a pattern; '*' matches all keys")
		case len(given) > 0:
			return usagef("want either keys or --match, with its pattern in quotes")
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		ctx := cmd.Context()
		d := deleter{data: t.data(), database: t.database, replicas: *replicas, dryRun: dryRun}
		defer d.data.Close()
		said := "deleted"
		if dryRun {
			said = "would delete"
			args = distinct(args) // EXISTS counts a repeated key several times
		}
		match := pattern.NewSet(*patterns...)
		if match == nil {
			err = d.remove(ctx, args)
		} else {
			preview := func() (string, error) {
				counter := deleter{data: d.data, database: d.database, dryRun: true}
				if err := counter.removeAll(ctx, pattern.NewSet(*patterns...), newProgress(a.err), "would delete"); err != nil || counter.total == 0 {
					return "", err
				}
				return fmt.Sprintf("would delete %s of database %d at %s", plural(counter.total, "key"), d.database, t.described()), nil
			}
			if !dryRun {
				err = a.confirm(ctx, deleteStep, preview)
			}
			if err == nil {
				err = d.removeAll(ctx, match, newProgress(a.err), said)
			}
			if err == nil && dryRun && d.total > 0 {
				defer a.nameCost(deleteStep, "")
			}
		}
		switch {
		case err != nil && d.total > 0:
			return fmt.Errorf("%s %s, then: %w", said, plural(d.total, "key"), err)
		case err != nil:
			return err
		}
		match.Warn(a.err)
		if t.asJSON {
			return printJSON(a.out, struct {
				Deleted int64 `json:"deleted"`
				DryRun  bool  `json:"dry_run"`
			}{d.total, dryRun})
		}
		_, err = fmt.Fprintf(a.out, "%s %s\n", said, plural(d.total, "key"))
		return err
	}
	return cmd
}

// deleter deletes keys and counts them.
type deleter struct {
	data     *deployment.Deployment
	database int
	replicas uint8
	dryRun   bool
	total    int64
}

// removeAll deletes the keys that match. said precedes their number in the status line.
func (d *deleter) removeAll(ctx context.Context, match *pattern.Set, status *progress, said string) error {
	defer status.show("")
	return d.data.Scan(ctx, d.database, match, func(keys []string) error {
		status.show(said + " " + plural(d.total, "key"))
		return d.remove(ctx, keys)
	})
}

func (d *deleter) remove(ctx context.Context, keys []string) error {
	if _, err := d.data.Masters(ctx); err != nil {
		return err
	}
	name, options := "DEL", []any{}
	inCommand, inPipeline := delBatch, delBatch // numbers of keys
	switch {
	case d.dryRun:
		name = "EXISTS"
	case d.replicas > 0:
		name, options, inCommand, inPipeline = "QUORD.DEL", []any{"W", d.replicas}, 1, 1
	}
	if d.data.Sharded() {
		inCommand = 1
	}
	for batch := range slices.Chunk(keys, inPipeline) {
		var commands [][]any
		for some := range slices.Chunk(batch, inCommand) {
			command := []any{name}
			for _, key := range some {
				command = append(command, key)
			}
			commands = append(commands, append(command, options...))
		}
		if err := d.send(ctx, commands); err != nil {
			return err
		}
	}
	return nil
}

// send sends commands and adds up their replies. It returns the first error.
func (d *deleter) send(ctx context.Context, commands [][]any) error {
	replies, err := d.data.Ask(ctx, d.database, commands)
	for _, reply := range replies {
		n, ok := reply.(int64)
		d.total += n
		if err == nil {
			err = d.data.Problem(ctx, reply)
		}
		if err == nil && !ok {
			err = fmt.Errorf("%s answered %s with a %T", d.data.Name(), commands[0][0], reply)
		}
	}
	return err
}

func distinct(list []string) []string {
	seen := make(map[string]bool, len(list))
	var out []string
	for _, s := range list {
		if !seen[s] {
			seen[s] = true
			out = append(out, s)
		}
	}
	return out
}
