package command

import (
	"bytes"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/acl"
)

// ruleTable holds the commands that the rules of users can name. init sets it, because the evaluation of scripts refers to it.
var ruleTable *acl.Table

// RuleTable returns the commands that the rules of users can name.
func RuleTable() *acl.Table { return ruleTable }

// absent are commands of Redis and Valkey that Quord lacks. Rules may name them, so that existing rules such as -debug stay valid.
const absent = `failover psync replconf replicaof slaveof sync restore-asking migrate debug pfdebug pfselftest clusterscan shutdown sentinel
	commandlog commandlog|get commandlog|help commandlog|len commandlog|reset module|load module|loadex module|unload client|import-source
	cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports cluster|delslots cluster|delslotsrange
	cluster|failover cluster|flushslots cluster|forget cluster|links cluster|meet cluster|replicate cluster|reset cluster|saveconfig
	cluster|set-config-epoch cluster|setslot cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations cluster|migrateslots
	cluster|syncslots cluster|countkeysinslot cluster|getkeysinslot cluster|slot-stats`

// specRights holds the facts about a command that each check of rights needs.
type specRights struct {
	number int // in the acl.Table
	// plain is set if the command needs access to the keys of KeyRange, and nothing else.
	plain bool
	// oneKey is set if the command uses one key, its first argument, and never needs more than access to it.
	oneKey bool
	access acl.Access
}

func init() {
	var all []acl.Command
	for _, container := range public {
		for _, s := range append([]*Spec{container}, container.Subcommands...) {
			s.PrepareRights(len(all))
			all = append(all, acl.Command{Name: s.FullName(), Categories: s.ACL().Names()})
		}
	}
	for _, name := range strings.Fields(absent) {
		if named([]byte(name)) == nil {
			all = append(all, acl.Command{Name: name})
		}
	}
	ruleTable = acl.NewTable(all, Match)
}

// PrepareRights is called once for each command of clients, with its number in the acl.Table.
func (s *Spec) PrepareRights(number int) {
	s.rights = specRights{number: number, access: accessOf(s.KeyFlags)}
	s.rights.plain = s.First > 0 && s.Flags&PubSub == 0 && s.OtherKeyFlags == "" && s.Keyword == "" && !s.Derived &&
		!strings.Contains(s.KeyFlags, "variable_flags")
	s.rights.oneKey = s.First == 1 && !s.HasSeveralKeys() && (s.rights.plain || s.Name == "set")
}

// accessOf returns the rights for a key with some flags of COMMAND INFO.
func accessOf(flags string) (access acl.Access) {
	for flag := range strings.SplitSeq(flags, " ") {
		switch flag {
		case "access":
			access |= acl.Read
		case "insert", "update", "delete":
			access |= acl.Write
		}
	}
	return access
}

// Refusal is the right that a user lacks for a command. Its Reason is acl.Allowed if the user lacks none.
type Refusal struct {
	Reason acl.Reason
	// Object is the name of the command, the key or the channel. If AllKeys is set, it is an option that reads any key.
	Object  []byte
	AllKeys bool
}

// CheckRights returns the right that a client lacks for the command. The number of arguments may be wrong.
func (s *Spec) CheckRights(r *acl.Rights, args [][]byte) Refusal {
	if s.Flags&NoAuth != 0 || s.rights.oneKey && len(args) > 1 && r.AllowsOneKey(s.rights.number, args[1], s.rights.access) {
		return Refusal{}
	}
	return s.checkAllRights(r, args)
}

func (s *Spec) checkAllRights(r *acl.Rights, args [][]byte) Refusal {
	var few [4]acl.Key
	n := acl.Needs{Command: s.rights.number, Keys: s.appendNeededKeys(few[:0], args)}
	if len(args) > 1 {
		n.First = args[1]
	}
	if s.Flags&PubSub != 0 {
		n.Channels, n.Patterns = s.channels(args), s.Name == "psubscribe"
	}
	switch reason, at := r.Check(&n); reason {
	case acl.NoCommand:
		return Refusal{Reason: reason, Object: []byte(s.FullName())}
	case acl.NoKey:
		return Refusal{Reason: reason, Object: n.Keys[at].Name, AllKeys: n.Keys[at].Access == acl.ReadAll}
	case acl.NoChannel:
		return Refusal{Reason: reason, Object: n.Channels[at]}
	}
	return Refusal{}
}

// UsedKeys returns the keys that the arguments name.
func (s *Spec) UsedKeys(args [][]byte) (names [][]byte) {
	for _, key := range s.appendNeededKeys(nil, args) {
		if key.Access != acl.ReadAll {
			names = append(names, key.Name)
		}
	}
	return names
}

// channels returns the channels or patterns for which a command needs rights.
func (s *Spec) channels(args [][]byte) [][]byte {
	switch s.Name {
	case "publish", "spublish":
		return args[1:min(2, len(args))]
	case "subscribe", "psubscribe", "ssubscribe":
		return args[1:]
	}
	return nil
}

// appendNeededKeys appends all keys that the evaluation of a command may use. A search for keywords would not do: a client could name
// a group "streams", or a pattern "store", and so hide a key.
func (s *Spec) appendNeededKeys(keys []acl.Key, args [][]byte) []acl.Key {
	switch {
	case s.rights.plain:
	case s.Flags&PubSub != 0:
		return keys
	case s.Name == "quord.lookup" && len(args) > 1:
		return append(keys, acl.Key{Name: args[1]})
	case s.Name == "tracking" && slices.ContainsFunc(args, func(a []byte) bool { return equalFold(a, "bcast") }):
		return append(keys, acl.Key{Name: []byte("BCAST"), Access: acl.ReadAll})
	case s.Keyword != "":
		if names, ok := s.ParseKeys(args); ok {
			for _, key := range names {
				keys = append(keys, acl.Key{Name: key, Access: s.rights.access})
			}
			return keys
		}
	}
	if t := s.Target; t != nil && t.Position > 0 && t.Position < len(args) {
		keys = append(keys, acl.Key{Name: args[t.Position], Access: accessOf(s.OtherKeyFlags)})
	}
	for i, last, step := s.KeyRange(args); i <= last; i += step {
		access := s.rights.access
		switch {
		case s.rights.plain, s.Target != nil:
		case i != s.First && s.OtherKeyFlags != "":
			access = accessOf(s.OtherKeyFlags)
		default:
			access = accessOf(s.keyFlags(args, i))
		}
		keys = append(keys, acl.Key{Name: args[i], Access: access})
	}
	if s.Derived || s.Target != nil && s.Target.Position == 0 {
		return s.appendKeysOfOptions(keys, args)
	}
	return keys
}

// appendKeysOfOptions appends the keys in the options of SORT and GEORADIUS. As in the evaluation, the last target counts.
func (s *Spec) appendKeysOfOptions(keys []acl.Key, args [][]byte) []acl.Key {
	from, target := 2, 0
	if s.Target != nil {
		from = s.Target.From
	}
	var readsAll []acl.Key
	for i := from; i < len(args)-1; i++ {
		switch option, value := args[i], args[i+1]; {
		case s.Target != nil && slices.ContainsFunc(s.Target.Keywords, func(word string) bool { return equalFold(option, word) }):
			target = i + 1
		case !s.Derived || !equalFold(option, "by") && !equalFold(option, "get"):
			continue // the values of other options are numbers
		case bytes.IndexByte(value, '*') >= 0:
			readsAll = append(readsAll, acl.Key{Name: appendUpper(nil, string(option)), Access: acl.ReadAll})
		}
		i++
	}
	if target > 0 {
		keys = append(keys, acl.Key{Name: args[target], Access: accessOf(s.OtherKeyFlags)})
	}
	return append(keys, readsAll...)
}

// BySort reports whether an option of SORT is refused. Redis finds that only when it executes the command.
func (r Refusal) BySort() bool { return r.AllKeys && string(r.Object) != "BCAST" }

// Reply returns the text of the error for the refusal, which begins with a prefix such as "NOPERM ".
func (r Refusal) Reply(prefix, user string) string {
	switch {
	case r.BySort():
		return "ERR " + string(r.Object) + " option of SORT denied due to insufficient ACL permissions."
	case r.AllKeys, r.Reason == acl.NoCommand:
		return prefix + r.Explain(user)
	}
	return prefix + "No permissions to access a " + r.Reason.String()
}

// Explain returns the reply of ACL DRYRUN, which names the key or the channel.
func (r Refusal) Explain(user string) string {
	what := "access the '" + string(r.Object) + "' " + r.Reason.String()
	switch {
	case r.AllKeys:
		what = "read all keys, which " + string(r.Object) + " needs"
	case r.Reason == acl.NoCommand:
		what = "run the '" + string(r.Object) + "' command"
	}
	return "User " + user + " has no permissions to " + what
}
