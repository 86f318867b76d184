package differential

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/manual"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A user who reads the list of missing commands meets no other one.
func TestMissingCommandsOfRedis8AreListed(t *testing.T) {
	theirs, _, err := resp.Parse(do(t, newTestRedis8(t), "COMMAND", "LIST"))
	if err != nil || len(theirs.Elems) < 300 {
		t.Fatalf("Redis lists %d commands: %v", len(theirs.Elems), err)
	}
	ours := map[string]bool{}
	for _, s := range command.List() {
		ours[s.Name] = true
		for _, sub := range s.Subcommands {
			ours[sub.FullName()] = true
		}
	}
	for _, e := range theirs.Elems {
		if name := strings.ToLower(string(e.Text)); !ours[name] && !manual.Missing(name) {
			t.Errorf("%s is missing, and doc/commands.md gives no reason", name)
		}
	}
}
