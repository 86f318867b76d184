package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// No verb silently drops the value of a flag: either both values count, or the flag is named.
func TestEveryRepeatedFlagCountsOrIsNamed(t *testing.T) {
	var all []string
	for verbs := new(app).root().Commands(); len(verbs) > 0; verbs = append(verbs[1:len(verbs):len(verbs)], verbs[0].Commands()...) {
		verbs[0].Flags().VisitAll(func(f *pflag.Flag) {
			all = append(all, verbs[0].CommandPath()+" --"+f.Name)
			checkRepeatedFlag(t, verbs[0], f)
		})
	}
	for _, flag := range onlyOnce {
		if !slices.Contains(all, flag) {
			t.Errorf("there is no %s", flag)
		}
	}
}

func checkRepeatedFlag(t *testing.T, cmd *cobra.Command, f *pflag.Flag) {
	first, last := "1", "0"
	if f.Value.Type() == "duration" {
		first = "1s"
	}
	args := []string{"--" + f.Name + "=" + first, "--" + f.Name + "=" + last}
	if err := cmd.Flags().Parse(args); err != nil {
		t.Fatal(err)
	}
	bothCount := strings.Trim(f.Value.String(), "[]") == first+","+last
	if named := slices.Equal(overridden(cmd, args), []string{f.Name}); named == bothCount {
		t.Errorf("%s %s: the value is %s, and the flag is named: %t", cmd.CommandPath(), args, f.Value, named)
	}
	if names := overridden(cmd, []string{args[0], args[0]}); names != nil {
		t.Errorf("%s: %s are named, although no value is lost", cmd.CommandPath(), names)
	}
}
