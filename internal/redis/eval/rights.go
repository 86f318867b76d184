package eval

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/record"
)

// specRights holds the facts about a command that each check of rights needs.
type specRights struct {
	number int // in the acl.Table
	// plain is set if the command needs access to the keys of KeyRange, and nothing else.
	plain bool
	// oneKey is set if the command uses one key, its first argument, and never needs more than access to it.
	oneKey bool
	access acl.Access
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
	// Object is the name of the command, the key, the channel or the database. If AllKeys is set, it is an option that reads any key.
	Object  []byte
	AllKeys bool
}

// CheckRights returns the right that a client in a database lacks for the command. The number of arguments may be wrong.
func (s *Spec) CheckRights(r *acl.Rights, database uint8, args [][]byte) Refusal {
	return s.CheckRightsIn(NewestSyntax, r, database, args)
}

// CheckRightsIn is like CheckRights for the call of a script, whose arguments have the syntax of a format.
func (s *Spec) CheckRightsIn(f format.Number, r *acl.Rights, database uint8, args [][]byte) Refusal {
	if s.Flags&NoAuth != 0 || s.rights.oneKey && len(args) > 1 && r.AllowsOneKey(s.rights.number, args[1], s.rights.access) {
		return Refusal{}
	}
	return s.checkAllRights(f, r, database, args)
}

func (s *Spec) checkAllRights(f format.Number, r *acl.Rights, database uint8, args [][]byte) Refusal {
	var few [4]acl.Key
	n := acl.Needs{Command: s.rights.number, Keys: s.appendNeededKeys(f, few[:0], args)}
	if r.RestrictsDatabases() {
		n.Databases = s.neededDatabases(database, args)
	}
	if len(args) > 1 {
		n.First = args[1]
	}
	if s.Flags&PubSub != 0 {
		n.Channels, n.Patterns = s.channels(args), s.Name == "psubscribe"
	}
	switch reason, at := r.Check(&n); reason {
	case acl.NoDatabase:
		return Refusal{Reason: reason, Object: n.Databases[at].Name}
	case acl.NoCommand:
		return Refusal{Reason: reason, Object: []byte(s.FullName())}
	case acl.NoKey:
		return Refusal{Reason: reason, Object: n.Keys[at].Name, AllKeys: n.Keys[at].Access == acl.ReadAll}
	case acl.NoChannel:
		return Refusal{Reason: reason, Object: n.Channels[at]}
	}
	return Refusal{}
}

// CheckPrefixes returns the right that a client lacks for a command on all keys of database 0 with some prefixes.
func (s *Spec) CheckPrefixes(r *acl.Rights, args [][]byte, prefixes []string, access acl.Access) Refusal {
	n := acl.Needs{Command: s.rights.number, First: args[1], Prefixes: true, Databases: []acl.Database{{Name: args[0]}}}
	for _, p := range prefixes {
		n.Keys = append(n.Keys, acl.Key{Name: []byte(p), Access: access})
	}
	switch reason, at := r.Check(&n); reason {
	case acl.Allowed:
		return Refusal{}
	case acl.NoKey:
		return Refusal{Reason: reason, Object: []byte(prefixes[at] + "*")}
	default: // the user has been changed since CheckRights
		return Refusal{Reason: acl.NoCommand, Object: []byte(s.FullName())}
	}
}

// neededDatabases returns the databases that the command uses if the client has selected one.
func (s *Spec) neededDatabases(selected uint8, args [][]byte) (list []acl.Database) {
	switch {
	case s.Databases != nil && s.Takes(len(args)):
		return s.Databases(args)
	case isBroadcast(s, args):
		return AllDatabases(args)
	case s.Destination != nil && s.Takes(len(args)):
		if other, _, ok := s.Destination(args); ok {
			list = append(list, acl.Database{Number: other, Name: strconv.AppendInt(nil, int64(other), 10)})
		}
	case s.Flags&PubSub != 0, s.First == 0 && s.ACL()&(KeyspaceCategory|ReadCategory|WriteCategory) == 0:
		return nil
	}
	return append(list, acl.Database{Number: selected, Name: args[0]})
}

// AllDatabases is the Databases of a command that uses all.
func AllDatabases(args [][]byte) (list []acl.Database) {
	for n := range uint8(record.Databases) {
		list = append(list, acl.Database{Number: n, Name: args[0]})
	}
	return list
}

// isBroadcast reports whether the command is CLIENT TRACKING with BCAST, which tells of the keys of all databases.
func isBroadcast(s *Spec, args [][]byte) bool {
	return s.Name == "tracking" && slices.ContainsFunc(args, func(a []byte) bool { return EqualFold(a, "bcast") })
}

// UsedKeys returns the keys that the arguments name.
func (s *Spec) UsedKeys(args [][]byte) (names [][]byte) {
	for _, key := range s.appendNeededKeys(NewestSyntax, nil, args) {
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
func (s *Spec) appendNeededKeys(f format.Number, keys []acl.Key, args [][]byte) []acl.Key {
	switch {
	case s.rights.plain:
	case s.Flags&PubSub != 0:
		return keys
	case s.Name == "quord.lookup" && len(args) > 1:
		return append(keys, acl.Key{Name: args[1]})
	case s.Name == "quord.changes": // history has the values of all keys, also of deleted ones
		return append(keys, acl.Key{Name: []byte("QUORD.CHANGES"), Access: acl.ReadAll})
	case s.Name == "sync":
		return append(keys, acl.Key{Name: []byte("SYNC"), Access: acl.ReadAll})
	case isBroadcast(s, args):
		return append(keys, acl.Key{Name: []byte("BCAST"), Access: acl.ReadAll})
	case s.Keyword != "":
		if names, ok := s.ParseKeys(f, args); ok {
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
			access = accessOf(s.FlagsOfKey(args, i))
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
		case s.Target != nil && slices.ContainsFunc(s.Target.Keywords, func(word string) bool { return EqualFold(option, word) }):
			target = i + 1
		case !s.Derived || !EqualFold(option, "by") && !EqualFold(option, "get"):
			continue // the values of other options are numbers
		case bytes.IndexByte(value, '*') >= 0:
			readsAll = append(readsAll, acl.Key{Name: AppendUpper(nil, string(option)), Access: acl.ReadAll})
		}
		i++
	}
	if target > 0 {
		keys = append(keys, acl.Key{Name: args[target], Access: accessOf(s.OtherKeyFlags)})
	}
	return append(keys, readsAll...)
}

// BySort reports whether an option of SORT is refused. Redis finds that only when it executes the command.
func (r Refusal) BySort() bool {
	return r.AllKeys && (string(r.Object) == "BY" || string(r.Object) == "GET")
}

// Reply returns the text of the error for the refusal, which begins with a prefix such as "NOPERM ".
func (r Refusal) Reply(prefix, user string) string {
	switch {
	case r.BySort():
		return "ERR " + string(r.Object) + " option of SORT denied due to insufficient ACL permissions."
	case r.AllKeys, r.Reason == acl.NoCommand:
		return prefix + r.Explain(user)
	case r.Reason == acl.NoDatabase:
		return prefix + "No permissions to access database"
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
	case r.Reason == acl.NoDatabase:
		what = "access database " + string(r.Object)
	}
	return "User " + user + " has no permissions to " + what
}

// FlagsOfKey returns the flags of the key at a position in args.
func (s *Spec) FlagsOfKey(args [][]byte, at int) string {
	other := at != s.First
	if s.Target != nil {
		other = at == s.TargetOf(args)
	}
	has := func(from int, words ...string) bool {
		return slices.ContainsFunc(args[min(from, len(args)):], func(arg []byte) bool {
			return slices.ContainsFunc(words, func(w string) bool { return EqualFold(arg, w) })
		})
	}
	switch {
	case other && s.OtherKeyFlags != "":
		return s.OtherKeyFlags
	case s.Name == "set" && !has(3, "get"):
		return "OW update"
	case s.Name == "delex" && len(args) < 3:
		return "RM delete"
	case s.Name == "bitfield" && !has(2, "set", "incrby"):
		return "RO access"
	}
	return strings.TrimSuffix(s.KeyFlags, " variable_flags") // that means the cases above
}

// Public returns the command that the client has sent: EVAL for the restricted form of EVAL, and otherwise s.
func (s *Spec) Public() *Spec {
	if s.Unrestricted != nil {
		return s.Unrestricted
	}
	return s
}

// Restricted returns the form of a script's command that has only the rights of a caller.
func (s *Spec) Restricted(args [][]byte, caller []byte) (*Spec, [][]byte) {
	return s.RestrictedForm, slices.Concat([][]byte{[]byte(s.RestrictedForm.Name), args[1], caller}, args[2:])
}
