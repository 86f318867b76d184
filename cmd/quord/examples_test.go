package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var (
	// afterExample matches what follows the command in a line of examples: a remark, or more for the shell.
	afterExample = regexp.MustCompile(`  .*| [<>|&].*|\)$`)
	exampleWord  = regexp.MustCompile(`'[^']*'|"[^"]*"|\S+`)
)

// The help of each verb has an example, and the verb accepts its flags and arguments.
func TestEveryVerbHasAnExampleThatItAccepts(t *testing.T) {
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		if !cmd.HasSubCommands() && !strings.Contains(cmd.Example, cmd.CommandPath()) {
			t.Errorf("the help of %s has no example", cmd.CommandPath())
		}
		for line := range strings.Lines(cmd.Example) {
			if _, typed, ok := strings.Cut(strings.TrimSpace(line), "quord "); ok {
				if err := acceptExample(exampleWord.FindAllString(afterExample.ReplaceAllString(typed, ""), -1)); err != nil {
					t.Errorf("quord %s: %v", typed, err)
				}
			}
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(new(app).root())
}

func acceptExample(words []string) error {
	cmd, rest, err := new(app).root().Find(words)
	if err != nil {
		return err
	}
	if err := cmd.ParseFlags(rest); err != nil {
		return err
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}
