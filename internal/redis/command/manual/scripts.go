package manual

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// writeMissingInScripts lists the commands that Valkey allows in scripts, and that a tablet cannot evaluate.
func writeMissingInScripts(b *strings.Builder) {
	var names []string
	lacks := func(s *eval.Spec) bool {
		return s.Flags&eval.NoScript == 0 && command.InScripts(s, format.ScriptInfo.Since).Evaluation() == nil
	}
	for _, s := range command.List() {
		switch {
		case s.Group == "module":
		case len(s.Subcommands) == 0 && lacks(s), len(s.Subcommands) > 0 && !slices.ContainsFunc(s.Subcommands, func(sub *eval.Spec) bool { return !lacks(sub) }):
			names = append(names, s.Name)
		default:
			for _, sub := range s.Subcommands {
				if lacks(sub) {
					names = append(names, sub.FullName())
				}
			}
		}
	}
	b.WriteString("\n### Missing in scripts\nEvery replica executes a script, and must get the same result. So a script cannot call the commands that answer\n" +
		"from the state of one node:\n\n" + shown(names) + ".\n")
}

// shown returns a list of names as the page shows them.
func shown(names []string) string {
	return strings.ToUpper(strings.ReplaceAll(strings.Join(slices.Sorted(slices.Values(names)), ", "), "|", " "))
}
