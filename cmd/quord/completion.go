package main

import "github.com/spf13/cobra"

func (a *app) completion() *cobra.Command {
	return &cobra.Command{
		Use:       "completion SHELL",
		Short:     "Print the script that completes verbs and flags in bash, zsh or fish",
		Example:   "  source <(quord completion bash)",
		ValidArgs: []string{"bash", "zsh", "fish"},
		Args:      args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, given []string) error {
			switch given[0] {
			case "bash":
				return cmd.Root().GenBashCompletionV2(a.out, true)
			case "zsh":
				return cmd.Root().GenZshCompletion(a.out)
			case "fish":
				return cmd.Root().GenFishCompletion(a.out, true)
			}
			return usagef("unknown shell %q: allowed are bash zsh fish", given[0])
		},
	}
}
