package main

import (
	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

// matchFlag adds --match to a verb. which begins its help.
func matchFlag(cmd *cobra.Command, which string) *[]string {
	return cmd.Flags().StringArray("match", nil, which+" that match this `pattern` (* ? [a-z] as in Redis); may be repeated")
}

// parseMatch checks the values of --match for a verb of backups.
func parseMatch(patterns []string) (*pattern.Set, error) {
	for _, p := range patterns {
		if p == "" || len(p) > eval.MaxPattern {
			return nil, usagef("--match: want a pattern of 1 to %d bytes", eval.MaxPattern)
		}
	}
	return pattern.NewSet(patterns...), nil
}

// selectionFlags adds --match and --db to a verb of backups, and returns the function that checks them.
func selectionFlags(cmd *cobra.Command) func() (selection.Keys, error) {
	match := matchFlag(cmd, "only keys")
	database := cmd.Flags().Int("db", selection.AllDatabases, "only the keys of this database, a `number` (-1: all)")
	return func() (s selection.Keys, err error) {
		if *database < selection.AllDatabases || *database >= record.Databases {
			return s, usagef("--db %d: want the number of a database, from 0 to %d", *database, record.Databases-1)
		}
		s.Database = selection.Number(*database)
		s.Match, err = parseMatch(*match)
		return s, err
	}
}

// renamingFlags adds --into-db and --into-prefix to a verb, and returns the function that checks them and adds them to a selection.
func renamingFlags(cmd *cobra.Command) func(*selection.Keys) error {
	database := cmd.Flags().Int("into-db", selection.AllDatabases, "store the keys of one database in this one, a `number` (-1: each key keeps its database)")
	prefix := cmd.Flags().String("into-prefix", "", "put this `prefix` before the name of each key")
	return func(s *selection.Keys) error {
		switch {
		case *database < selection.AllDatabases:
			return usagef("--into-db %d: want the number of a database, from 0", *database)
		case cmd.Flags().Changed("into-prefix") && *prefix == "" || len(*prefix) > selection.MaxPrefix: // an unset variable must not mean the live keys
			return usagef("--into-prefix: want 1 to %d bytes", selection.MaxPrefix)
		}
		s.IntoDatabase, s.IntoPrefix = selection.Number(*database), *prefix
		return nil
	}
}
