package server

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/ledger"
)

// A new command with the flag Admin is recorded, without its arguments, unless this file says otherwise.

func nameSet(names string) map[string]bool {
	set := map[string]bool{}
	for _, name := range strings.Fields(names) {
		set[name] = true
	}
	return set
}

var (
	// alsoAdministrative lack the flag Admin.
	alsoAdministrative = nameSet(`flushall flushdb swapdb script|flush function|flush function|load function|delete function|restore
		ft.create ft.alter ft.dropindex ft.aliasadd ft.aliasupdate ft.aliasdel`)
	// unrecorded have the flag, and change nothing or only restore data. An operation follows the name of a command that has no subcommands.
	unrecorded = nameSet(`config|get config|rewrite slowlog|get slowlog|len latency|latest latency|history latency|graph latency|doctor
		latency|histogram client|list client|no-evict acl|list acl|users acl|getuser acl|dryrun acl|save acl|load module|list
		bgrewriteaof replconf cluster|replicas cluster|slaves quord.token|list quord.keyspace|list quord.backup|read quord.backup|keep quord.backup|close
		quord.backup|end quord.ledger|list quord.ledger|trust quord.hints|list quord.attempt quord.slowlog quord.clients
		quord.backup|archived quord.backup|standby quord.standby|ask quord.standby|answer`)
	// withoutSecrets have only arguments that the log may show.
	withoutSecrets = nameSet(`acl|deluser swapdb function|delete client|kill client|pause client|unblock quord.remove quord.replace
		quord.split quord.recover quord.setting quord.keyspace quord.hints quord.ledger quord.writer quord.changes
		ft.create ft.alter ft.dropindex ft.aliasadd ft.aliasupdate ft.aliasdel`)
)

// mayAdminister reports whether a command is administrative with some arguments.
func mayAdminister(spec *eval.Spec) bool {
	return (spec.Flags&eval.Admin != 0 || alsoAdministrative[spec.FullName()]) && !unrecorded[spec.FullName()]
}

// administrative reports whether a command must be in the audit log before it runs.
func administrative(spec *eval.Spec, args [][]byte) bool {
	switch {
	case spec.Where == eval.Tablet && spec.Flags&eval.Admin == 0 || !mayAdminister(spec):
		return false
	case spec.Name == "quord.ca":
		return len(args) > 1
	case spec.Name == "quord.changes": // a reader begins with this or with a backup, and then calls many times a second
		return len(args) > 1 && string(args[1]) == "$"
	case spec.Name == "quord.leaf": // the versions have the signatures of their writers
		return writerIn(args[2]) != nil
	case spec.FullName() == "acl|log":
		return len(args) == 3 && is(args[2], "reset")
	}
	return len(args) < 2 || len(args[1]) > 16 || !unrecorded[spec.Name+"|"+strings.ToLower(string(args[1]))]
}

var redacted = []byte(acl.Redacted)

// shownInAudit returns the arguments of an administrative command for its line. It replaces those that may be values or secrets.
func shownInAudit(spec *eval.Spec, args [][]byte) (shown audit.Names) {
	name := spec.FullName()
	args = args[1+strings.Count(name, "|"):]
	for i, arg := range args {
		switch {
		case name == "quord.writer" && i == 2 && len(arg) == len(ledger.Writer{}):
			arg = hex.AppendEncode(nil, arg) // as in `quord ledger list`
		case name == "quord.leaf" && i == 1:
			for _, word := range writerIn(arg) {
				shown.Add([]byte(word))
			}
			return shown
		case name == "acl|setuser" && i == 0 && len(arg) > 0 && bytes.ContainsAny(arg[:1], "><#!"): // a rule in the place of the name
			arg = redacted
		case withoutSecrets[name], name == "quord.leaf", name == "acl|setuser" && i == 0, isToken(spec.Arguments, arg) && name != "acl|setuser":
		case name == "acl|setuser":
			arg = []byte(acl.WithoutSecret(audit.Text(arg)))
		case name == "config|set" && showsParameter(args, i):
		case name == "quord.token" && (is(args[0], "add") && i > 1 || is(args[0], "revoke") && len(arg) <= maxTokenID):
		case name == "quord.users" && is(args[0], "limit"):
		case name == "quord.users" && i == 1:
			addUserNames(&shown, arg)
			continue
		default:
			arg = redacted
		}
		shown.Add(arg)
	}
	return shown
}

// writerIn returns the arguments of QUORD.WRITER that have the effect of a leaf, or nil if the leaf neither allows nor revokes a writer.
func writerIn(encoded []byte) []string {
	switch leaf, err := ledger.DecodeLeaf(encoded); {
	case err != nil || leaf.Kind == ledger.Version:
		return nil
	case leaf.Kind == ledger.Allow:
		return []string{"ALLOW", hex.EncodeToString(leaf.Writer[:])}
	default:
		return []string{"REVOKE", hex.EncodeToString(leaf.Writer[:])}
	}
}

// maxTokenID is the length of a join token's id. A longer text may be the token itself.
const maxTokenID = 8

// isToken reports whether a word is one of the options of a command.
func isToken(arguments []eval.Argument, word []byte) bool {
	return slices.ContainsFunc(arguments, func(a eval.Argument) bool { return a.Token != "" && is(word, a.Token) || isToken(a.Arguments, word) })
}

// showsParameter reports whether an argument of CONFIG SET is the name of a parameter, or a value other than a password.
func showsParameter(pairs [][]byte, i int) bool {
	name := strings.ToLower(audit.Text(pairs[i&^1]))
	return runtimeParameter(name) != nil && (i%2 == 0 || name != "requirepass")
}

// addUserNames adds the names in a file of users.
func addUserNames(shown *audit.Names, file []byte) {
	for line := range bytes.Lines(file[:min(len(file), acl.MaxFile)]) {
		if words := bytes.Fields(line); len(words) > 1 && is(words[0], "user") {
			shown.Add(words[1])
		}
	}
}
