package differential

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/manual"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// named returns the entry of the table for a name such as "get" or "client|list", or nil.
func named(name string) *eval.Spec { return command.Resolve(bytes.Split([]byte(name), []byte("|"))) }

// ofLaterFormat reports whether a command came after format 1. Redis 7.0 lacks those; they are compared with Valkey.
func ofLaterFormat(name string) bool { return named(name).Format > format.Oldest }

// Programs that use the newer commands and options get the replies of Valkey.
func TestFormat2AgreesWithValkey(t *testing.T) {
	server := newTestValkey(t)
	for group, only := range map[string][]string{
		"":           {"msetex", "get", "pttl", "del", "persist"},
		"hash":       {"hset", "hdel", "hscan", "del"},
		"set":        {"sadd", "sscan"},
		"sorted-set": {"zadd", "zrem", "zscan", "del"},
	} {
		t.Run(fmt.Sprintf("%q", group), func(t *testing.T) {
			compare(t, server, gen.Config{Seed: *seed, Group: group, UpTo: 2, Only: only}, 3)
		})
	}
}

// Quord has all options of Valkey. A user who misses a command finds the reason in doc/commands.md.
func TestCommandsAndOptionsOfValkeyAreThereOrExplained(t *testing.T) {
	theirs := optionsOf(t, do(t, newTestValkey(t), "COMMAND", "DOCS"))
	ours := optionsOf(t, command.AppendCommand(nil, [][]byte{[]byte("command"), []byte("docs")}))
	if len(theirs) < 300 {
		t.Fatalf("Valkey describes only %d commands", len(theirs))
	}
	for _, name := range slices.Sorted(maps.Keys(theirs)) {
		options, there := ours[name]
		if !there {
			if !manual.Missing(name) {
				t.Errorf("%s is missing, and doc/commands.md gives no reason", name)
			}
			continue
		}
		for _, option := range slices.Sorted(maps.Keys(theirs[name])) {
			if !options[option] {
				t.Errorf("%s lacks the option %s", name, option)
			}
		}
	}
	for name := range ours {
		if _, there := theirs[name]; !there && !strings.HasPrefix(name, "quord.") && !ofRedis8(name) {
			t.Errorf("Valkey does not have %s", name)
		}
	}
}

// Clients that route by COMMAND find the keys of the newer commands.
func TestLaterCommandsHaveTheInfoOfValkey(t *testing.T) {
	server := newTestValkey(t)
	for _, s := range command.List() {
		if s.Format <= format.Oldest || s.First == 0 || strings.HasPrefix(s.Name, "quord.") || ofRedis8(s.Name) {
			continue
		}
		want := infoOf(t, do(t, server, "COMMAND", "INFO", s.Name))
		got := infoOf(t, command.AppendCommand(nil, [][]byte{[]byte("command"), []byte("info"), []byte(s.Name)}))
		if !slices.Equal(want, got) {
			t.Errorf("COMMAND INFO %s\nvalkey: %s\nquord:  %s", s.Name, want, got)
		}
	}
}

// optionsOf returns the words among the arguments of each command and subcommand in a reply to COMMAND DOCS.
func optionsOf(t *testing.T, reply []byte) map[string]map[string]bool {
	t.Helper()
	docs, _, err := resp.Parse(reply)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]map[string]bool{}
	var addCommands func(resp.Value)
	addCommands = func(commands resp.Value) {
		for pair := range slices.Chunk(commands.Elems, 2) {
			words := map[string]bool{}
			addOptions(words, pair[1])
			all[string(pair[0].Text)] = words
			subcommands, _ := pair[1].Lookup("subcommands")
			addCommands(subcommands)
		}
	}
	addCommands(docs)
	return all
}

func addOptions(words map[string]bool, of resp.Value) {
	arguments, _ := of.Lookup("arguments")
	for _, a := range arguments.Elems {
		if token, ok := a.Lookup("token"); ok {
			words[strings.ToUpper(string(token.Text))] = true
		}
		addOptions(words, a)
	}
}
