// Package manual writes doc/commands.md: all commands with their differences to Redis, and the commands of Redis
// that are missing, with the reason. It reads the command table, so that the page cannot grow old. The package is pure.
package manual

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

const introduction = `# Commands

Quord follows the commands, options and error texts of Redis 7.2, and has those that Redis 8.8 and Valkey 9.1 have added for the same types.
It reports the version 7.4.0, which redis-py and Jedis require for their client-side caches.

This page is generated from the command table. The notes name the differences from Redis, and [some commands are much slower](performance-collections.md#what-is-slow).
COMMAND DOCS returns the syntax and the complexity of every command, and the page shows the syntax of [Quord's own](#commands-of-quord-alone).
See also the [promises](consistency.md), the [limits](limits.md#commands) and the [errors](errors.md).
`

// ownGroup is the group of the commands that Redis lacks.
const ownGroup = "module"

// titles names the groups of the command table, in the order of the page.
var titles = []struct{ group, title string }{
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
	{"search", "Search"},
	{"generic", "Keys"},
	{"transactions", "Transactions"},
	{"scripting", "Scripts"},
	{"pubsub", "Publish and subscribe"},
	{"connection", "Connections"},
	{"server", "Servers"},
	{"cluster", "Redis Cluster"},
	{ownGroup, "Commands of Quord alone"},
}

// Page returns the text of doc/commands.md.
func Page() string {
	var b strings.Builder
	b.WriteString(introduction)
	for _, t := range titles {
		fmt.Fprintf(&b, "\n## %s\n| command | what it does | notes |\n|---|---|---|\n", t.title)
		for _, s := range command.List() {
			if s.Group != t.group {
				continue
			}
			if len(s.Subcommands) == 0 {
				writeRow(&b, s)
			}
			for _, sub := range s.Subcommands {
				if sub.Name != "help" {
					writeRow(&b, sub)
				}
			}
		}
	}
	b.WriteString("\n## Missing\n| commands of Valkey 9.1 | reason |\n|---|---|\n")
	for _, m := range missing {
		fmt.Fprintf(&b, "| %s | %s |\n", shown(strings.Fields(m.commands)), m.reason)
	}
	b.WriteString(missingOfRedis8)
	writeMissingInScripts(&b)
	return b.String()
}

func writeRow(b *strings.Builder, s *eval.Spec) {
	name := strings.ToUpper(strings.ReplaceAll(s.FullName(), "|", " "))
	if s.Group == ownGroup {
		name = strings.ReplaceAll("`"+strings.Join(forms(s), "`<br>`")+"`", "|", `\|`)
	}
	fmt.Fprintf(b, "| %s | %s | %s |\n", name, s.Summary, differences[s.FullName()])
}
