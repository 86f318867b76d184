package operator

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// DefaultLevel is the name for the level of the keyspaces in QUORD.LEVEL and QUORD.KEYSPACE.
const DefaultLevel = "default"

const usageKeyspace = errSyntax + ": QUORD.KEYSPACE LIST | SET <PREFIX prefix | DB number> [TOGETHER | APART] [READ <level | DEFAULT>] " +
	"[W replicas] [WRITABLE <ALWAYS | LEADER>] [MAXMEMORY bytes] [MAXMEMORY-POLICY <policy | DEFAULT>] [DRYRUN] | DELETE <PREFIX prefix | DB number> [DRYRUN]"

// quordKeyspace implements QUORD.KEYSPACE.
func (c call) quordKeyspace(args [][]byte, out []byte) []byte {
	if len(args) == 2 && is(args[1], "list") {
		return withAdminTimeout(c, out, c.cfg.Node.Keyspaces)
	}
	change, problem := parseKeyspaceChange(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	// It takes as long as the keys are counted and moved, and continues if the client disconnects.
	answer, err := c.cfg.Node.ChangeKeyspace(c.cfg.Stopping, change)
	if err != nil {
		if note := patternNote(change.Keyspace.Prefix); note != "" {
			err = fmt.Errorf("%w; %s", err, note)
		}
		return c.AppendFailure(out, err)
	}
	if note := patternNote(change.Keyspace.Prefix); note != "" && !change.Deletes() {
		answer += "\n" + note
	}
	return resp.AppendBulk(out, []byte(answer))
}

// patternNote returns a sentence for a prefix that looks like a pattern of KEYS, or else "". Keys may contain these
// characters, so the prefix is valid.
func patternNote(prefix string) string {
	i := strings.IndexAny(prefix, "*?[")
	if i < 0 {
		return ""
	}
	what := map[byte]string{'*': "star", '?': "question mark", '[': "bracket"}[prefix[i]]
	note := fmt.Sprintf("the %s in %q is taken literally, because a prefix is no pattern: ", what, prefix)
	if i == 0 {
		return note + "to cover all keys, name their database (--db)"
	}
	return note + fmt.Sprintf("to cover all keys that begin with %q, use the prefix %[1]q", prefix[:i])
}

// KeyspaceChange changes the policies of a keyspace. A policy that it does not mention stays.
type KeyspaceChange struct {
	policy.Change
	// Together keeps the keys together in one slot, Apart ends that.
	Together, Apart bool
	// Writable makes the keyspace always writable, EndWritable ends that.
	Writable, EndWritable bool
	// Ledger makes the keyspace a ledger, too. It may be nil.
	Ledger *slot.Ledger
	// DryRun only finds out what the change would do, and how many keys would move or are in the way.
	DryRun bool
}

// Deletes reports whether the change ends all policies.
func (k *KeyspaceChange) Deletes() bool { return k.Apart && k.EndRead && k.EndCopies && k.EndWritable }

// parseKeyspaceChange parses QUORD.KEYSPACE SET and DELETE. problem is the text of an error, or "".
func parseKeyspaceChange(args [][]byte) (change KeyspaceChange, problem string) {
	if len(args) < 4 || !is(args[1], "set") && !is(args[1], "delete") {
		return change, usageKeyspace
	}
	words := args[4:]
	if len(words) > 0 && is(words[len(words)-1], "dryrun") {
		change.DryRun, words = true, words[:len(words)-1]
	}
	deletes := is(args[1], "delete")
	if deletes != (len(words) == 0) {
		return change, usageKeyspace
	}
	change.Apart, change.EndRead, change.EndCopies, change.EndWritable = deletes, deletes, deletes, deletes
	change.EndMaxMemory, change.EndEviction = deletes, deletes
	change.Keyspace, problem = parseKeyspace(args[2], args[3])
	for problem == "" && len(words) > 0 {
		words, problem = change.parse(words)
	}
	return change, problem
}

func parseKeyspace(kind, name []byte) (k slot.Keyspace, problem string) {
	switch {
	case is(kind, "prefix") && len(name) == 0:
		return k, "ERR the prefix is empty: want at least one byte"
	case is(kind, "prefix"):
		return slot.Keyspace{Prefix: string(name)}, ""
	case is(kind, "db"):
		k.Database, problem = command.ParseDatabase(name)
		return k, problem
	}
	return k, usageKeyspace
}

// parse parses the first policy in words, and returns the words after it.
func (k *KeyspaceChange) parse(words [][]byte) (rest [][]byte, problem string) {
	switch {
	case is(words[0], "together"):
		k.Together, k.Apart = true, false
		return words[1:], ""
	case is(words[0], "apart"):
		k.Together, k.Apart = false, true
		return words[1:], ""
	case len(words) == 1:
		return nil, usageKeyspace
	case is(words[0], "read") && is(words[1], DefaultLevel):
		k.Read, k.EndRead = nil, true
	case is(words[0], "read"):
		level, err := request.ParseLevel(string(words[1]))
		if err != nil {
			return nil, fmt.Sprintf("ERR %v; or %s, which ends the policy", err, DefaultLevel)
		}
		k.Read, k.EndRead = &level, false
	case is(words[0], "w"):
		n, isInt := resp.ParseInt(words[1])
		if !isInt || n < 0 || n > policy.MaxCopies {
			return nil, fmt.Sprintf("ERR w %.40q: want a number of replicas, or 0, which ends the policy", words[1])
		}
		k.Copies, k.EndCopies = int(n), n == 0
	case is(words[0], "writable"):
		k.Writable, k.EndWritable = is(words[1], "always"), is(words[1], "leader")
		if !k.Writable && !k.EndWritable {
			return nil, fmt.Sprintf("ERR writable %.40q: want always, or leader, which ends the policy", words[1])
		}
	case is(words[0], "maxmemory"):
		n, ok := eviction.ParseLimit(string(words[1]))
		if !ok {
			return nil, fmt.Sprintf("ERR maxmemory %.40q: want a size such as 2GiB, or 0, which ends the limit", words[1])
		}
		k.MaxMemory, k.EndMaxMemory = int64(n), n == 0
	case is(words[0], "maxmemory-policy") && is(words[1], "default"):
		k.Eviction, k.EndEviction = "", true
	case is(words[0], "maxmemory-policy"):
		if _, _, ok := eviction.ParsePolicy(string(words[1])); !ok {
			return nil, fmt.Sprintf("ERR maxmemory-policy %.40q: want one of %s; or default, which ends the policy", words[1], strings.Join(eviction.PolicyNames(), ", "))
		}
		k.Eviction, k.EndEviction = strings.ToLower(string(words[1])), false
	default:
		return nil, usageKeyspace
	}
	return words[2:], ""
}
