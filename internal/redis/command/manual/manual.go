// Package manual writes doc/commands.md: all commands with their complexity and the differences to Redis, and the commands of Redis
// that are missing, with the reason. It reads the command table, so that the page cannot grow old. The package is pure.
package manual

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

const introduction = `# Commands

Quord follows the commands, options and error texts of Redis 7.2, and has what Redis 8.8 and Valkey 9.1 have added for the same types.
It reports the version 7.4.0, which redis-py and Jedis require for their client-side caches.
This page is generated from the command table; COMMAND DOCS and
COMMAND INFO return the same at run time, for tools. A cluster that was upgraded lacks [some of them](upgrading.md#what-each-format-changes) until its format is raised.

Commands, transactions and scripts are atomic on any keys. They are faster if the keys lie in one tablet; otherwise they need the
[coordinator](consistency.md#across-tablets). Keys with the same part in braces, such as ` + "`{user1}:name` and `{user1}:mail`" + `,
always lie together. So do all keys with a prefix, or of a database, after ` + "`quord keyspace set PREFIX --together`" + `.

[limits.md](limits.md#commands) has the bounds of commands, for example of COPY and LREM on millions of elements.
[json.md](json.md) describes the paths of JSON documents.

When several clients wait for elements of the same key, the one that has waited longest gets the next element, unless a command that
does not wait, such as LPOP, takes it first. After the failure of a client's node, the next client may get the element a second later.
`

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
	{"module", "Commands of Quord alone"},
}

// Page returns the text of doc/commands.md.
func Page() string {
	var b strings.Builder
	b.WriteString(introduction)
	for _, t := range titles {
		fmt.Fprintf(&b, "\n## %s\n| command | what it does | complexity | notes |\n|---|---|---|---|\n", t.title)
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
	notes := differences[s.FullName()]
	if s.ReplacedBy != "" {
		notes = strings.TrimSpace("Deprecated: use " + s.ReplacedBy + ". " + notes)
	}
	name := strings.ToUpper(strings.ReplaceAll(s.FullName(), "|", " "))
	fmt.Fprintf(b, "| %s | %s | %s | %s |\n", name, s.Summary, strings.TrimSuffix(s.Complexity, "."), notes)
}
