// Package manual writes doc/commands.md: all commands with their differences to Redis, and the commands of Redis
// that are missing, with the reason. It reads the command table, so that the page cannot grow old. The package is pure.
package manual

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

const introduction = `# Commands

Quord follows the commands, options and error texts of Redis 7.2, and has those that Redis 8.8 and Valkey 9.1 have added for the same types.
It reports the version 7.4.0, which redis-py and Jedis require for their client-side caches. A [setting](configuration.md#settings-of-a-running-cluster) chooses another one.

The notes name the differences from Redis, and [some commands are much slower](performance-collections.md#what-is-slow).
COMMAND DOCS returns the purpose, syntax and complexity of every command.
See also the [promises](consistency.md), the [limits](limits.md#commands) and the [errors](errors.md).
`

// ownGroup is the group of the commands that Redis lacks.
const ownGroup = "module"

// section is a group of the command table, with its heading.
type section struct{ group, title string }

// sections are the groups that Redis has too. Redis documents their commands, so the page only names them, with their differences.
var sections = []section{
	{"string", "Strings"},
	{"hash", "Hashes"},
	{"list", "Lists"},
	{"set", "Sets"},
	{"sorted-set", "Sorted sets"},
	{"stream", "Streams"},
	{"json", "JSON"},
	{"geo", "Places"},
	{"hyperloglog", "HyperLogLogs"},
	{"bitmap", "Bitmaps"},
	{"bf", "Bloom filters"},
	{"cf", "Cuckoo filters"},
	{"cms", "Count-min sketches"},
	{"topk", "Top-k lists"},
	{"search", "Search"},
	{"generic", "Keys"},
	{"transactions", "Transactions"},
	{"scripting", "Scripts"},
	{"pubsub", "Publish and subscribe"},
	{"connection", "Connections"},
	{"server", "Servers"},
	{"cluster", "Redis Cluster"},
}

// Page returns the text of doc/commands.md.
func Page() string {
	var b strings.Builder
	b.WriteString(introduction)
	for _, s := range sections {
		writeNames(&b, s)
	}
	writeOwn(&b)
	b.WriteString("\n## Missing\n| commands of Redis 8 and Valkey 9.1 | reason |\n|---|---|\n")
	for _, m := range missing {
		fmt.Fprintf(&b, "| %s | %s |\n", shown(strings.Fields(m.commands)), m.reason)
	}
	b.WriteString(missingOfSearch)
	writeMissingInScripts(&b)
	return b.String()
}

// commands returns the commands of the section. Subcommands other than HELP take the place of their command.
func (s section) commands() (all []*eval.Spec) {
	for _, c := range command.List() {
		if c.Group != s.group {
			continue
		}
		if len(c.Subcommands) == 0 {
			all = append(all, c)
		}
		for _, sub := range c.Subcommands {
			if sub.Name != "help" {
				all = append(all, sub)
			}
		}
	}
	return all
}

// writeNames writes the names of a section's commands, and then their differences from Redis.
func writeNames(b *strings.Builder, s section) {
	var names []string
	var notes strings.Builder
	for _, c := range s.commands() {
		names = append(names, c.FullName())
		if note, ok := differences[c.FullName()]; ok {
			fmt.Fprintf(&notes, "- %s: %s\n", shown([]string{c.FullName()}), note)
		}
	}
	fmt.Fprintf(b, "\n## %s\n%s.\n", s.title, shown(names))
	if notes.Len() > 0 {
		fmt.Fprintf(b, "\n%s", &notes)
	}
}

// ofVerbs are the commands that only the verbs of quord need, and whose whole syntax COMMAND DOCS has. The page only names them.
var ofVerbs = strings.Fields(`ca clients follow hints leaf leave lookup recover remove replace ring setting slowlog split standby
	status store usage users writer`)

// writeOwn writes a row for each command that Redis lacks, but only the names of ofVerbs.
func writeOwn(b *strings.Builder) {
	b.WriteString("\n## Commands of Quord alone\n| command | what it does |\n|---|---|\n")
	var others []string
	for _, c := range (section{group: ownGroup}).commands() {
		if slices.Contains(ofVerbs, strings.TrimPrefix(c.Name, "quord.")) {
			others = append(others, c.FullName())
			continue
		}
		syntax := strings.ReplaceAll("`"+strings.Join(forms(c), "`<br>`")+"`", "|", `\|`)
		fmt.Fprintf(b, "| %s | %s |\n", syntax, strings.TrimSpace(c.Summary+" "+differences[c.FullName()]))
	}
	fmt.Fprintf(b, "\nThe [verbs](verbs.md) send these commands, whose syntax COMMAND DOCS returns:\n%s.\n", shown(others))
}
