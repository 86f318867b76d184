package main

import (
	"github.com/spf13/cobra"

	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/redis/eval"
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
