package main

import "github.com/spf13/cobra"

// unknownVerb is the Args of a verb that has verbs of its own. The library calls it only if none of these matches.
func unknownVerb(cmd *cobra.Command, given []string) error {
	if len(given) > 0 {
		return usagef("unknown verb %q: allowed are %s", given[0], verbs(cmd))
	}
	return nil
}

// missingVerb is the RunE of a verb that does nothing without one of its own verbs.
func missingVerb(cmd *cobra.Command, _ []string) error {
	return usagef("a verb is missing: allowed are %s", verbs(cmd))
}
