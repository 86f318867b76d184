package manual

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
)

// operations has the forms of the commands whose entry in the table names its operations, but not their arguments.
var operations = map[string][]string{
	"quord.backup": {
		"CUT id", "READ id tablet index node cursor pattern", "KEEP id", "CLOSE id tablet", "END id",
		"RECORD <LATEST | FAILED | RESTORE | DISCARDED> json", "ARCHIVED json", "STANDBY json",
	},
	"quord.keyspace": {
		"LIST",
		"SET <PREFIX prefix | DB number> [TOGETHER | APART] [READ <level | DEFAULT>] [W replicas] [WRITABLE <ALWAYS | LEADER>] " +
			"[MAXMEMORY bytes] [MAXMEMORY-POLICY <policy | DEFAULT>] [DRYRUN]",
		"DELETE <PREFIX prefix | DB number> [DRYRUN]",
	},
	"quord.ledger": {"LIST", "ADD prefix [id]", "TRUST"},
	"quord.token":  {"LIST", "ADD verifier milliseconds nodes", "REVOKE id"},
}

// forms returns the syntax of a command in the notation of Redis's manual, with one form for each of its operations.
func forms(s *eval.Spec) (all []string) {
	arguments, ok := operations[s.Name]
	if !ok {
		arguments = []string{joined(s.Arguments, " ")}
	}
	for _, a := range arguments {
		all = append(all, strings.TrimSpace(strings.ToUpper(s.Name)+" "+a))
	}
	return all
}

func joined(arguments []eval.Argument, separator string) string {
	var texts []string
	for _, a := range arguments {
		texts = append(texts, syntax(a))
	}
	return strings.Join(texts, separator)
}

// syntax returns the notation of one argument.
func syntax(a eval.Argument) string {
	text := a.Name
	switch a.Type {
	case "pure-token":
		text = ""
	case "block":
		text = joined(a.Arguments, " ")
	case "oneof":
		text = joined(a.Arguments, " | ")
		if !a.Optional || a.Token != "" {
			text = "<" + text + ">"
		}
	}
	if a.Multiple {
		text += " [" + text + " ...]"
	}
	text = strings.TrimSpace(a.Token + " " + text)
	if a.Optional {
		return "[" + text + "]"
	}
	return text
}
