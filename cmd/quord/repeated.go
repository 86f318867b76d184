package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorddb/quord/internal/node/config"
)

// A flag that takes a list may be repeated, and all its values count. Of any other flag the last value counts, because scripts override
// their defaults in this way. The verb then warns.

// onlyOnce has the flags that choose what a verb copies or checks. Without their earlier values, exit code 0 would promise too much.
var onlyOnce = []string{
	"quord export --db", "quord import --db", "quord import --from", "quord restore --db", "quord receipt --against", "quord verify --against",
}

// overridden returns the names of the flags in a command line that have lost a value to a later, different one.
func overridden(cmd *cobra.Command, args []string) (names []string) {
	flags := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.AddFlagSet(cmd.Flags())
	values := map[string]string{}
	_ = flags.ParseAll(args, func(f *pflag.Flag, value string) error { // the verb has parsed them already
		earlier, repeated := values[f.Name]
		if repeated && earlier != value && !config.IsList(f) && !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
		values[f.Name] = value
		return nil
	})
	return names
}

// checkRepeated warns of the overridden flags, or refuses them. It shows no value, because that may contain a password.
func (a *app) checkRepeated(cmd *cobra.Command, args []string) error {
	if cmd.DisableFlagParsing {
		return nil
	}
	a.overridden = overridden(cmd, args)
	for _, name := range a.overridden {
		switch {
		case slices.Contains(onlyOnce, cmd.CommandPath()+" --"+name):
			return usagef("--%s is given with different values: want one, and a command of its own for each other", name)
		case cmd.Name() != "serve": // which warns in the format of its log
			fmt.Fprintf(a.err, "quord: warning: --%s is given with different values, and only the last one counts\n", name)
		}
	}
	return nil
}
