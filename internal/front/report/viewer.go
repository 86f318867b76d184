package report

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

// ShownBytes is the length beyond which the slow log cuts an argument off, as in Redis.
const ShownBytes = 128

// Viewer is the user who asks for a report.
type Viewer struct {
	Name   string
	Rights *acl.Rights
}

// Denied is the text of the error NOPERM.
type Denied string

func (d Denied) Error() string { return string(d) }

// Require returns Denied unless the viewer may run a command of the table in a database. A report needs the right to the command
// that tells the same about one node, so that a rule such as -slowlog also covers the report.
func (v Viewer) Require(database uint8, words ...string) error {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	if refusal := command.Resolve(args).CheckRights(v.Rights, database, args); refusal.Reason != acl.Allowed {
		return Denied(refusal.Reply("NOPERM ", v.Name))
	}
	return nil
}

// visibleArgs returns the arguments of a slow command that the viewer may see: all, or only the command's name.
func (v Viewer) visibleArgs(s *Slow) [][]byte {
	spec := command.Resolve(s.Args)
	switch {
	case v.Rights.All() || spec != nil && v.seesArgs(spec, s):
		return s.Args
	case spec == nil: // of a newer version
		return s.Args[:1]
	}
	return first(s.Args, 1+strings.Count(spec.FullName(), "|"))
}

// seesArgs reports whether the viewer may read all keys, values and channels that a command can name.
func (v Viewer) seesArgs(spec *eval.Spec, s *Slow) bool {
	switch {
	case spec.Name == "publish" || spec.Name == "spublish":
		return len(s.Args) > 1 && !isCut(s.Args[1]) && v.Require(0, strings.TrimSuffix(spec.Name, "publish")+"subscribe", string(s.Args[1])) == nil
	case spec.ACL()&eval.PubSubCategory != 0:
		return false
	case spec.Flags&eval.Admin != 0 && spec.First == 0 && spec.CheckRights(v.Rights, 0, s.Args).Reason != acl.Allowed: // settings and users
		return false
	case v.readsAllKeys(readersOf(spec)):
		return true
	case spec.IsScript(), spec.Derived: // any argument may name a key
		return false
	case s.Omits && spec.HasSeveralKeys(), !s.Omits && !spec.CheckArity(len(s.Args)): // the keys cannot be found
		return false
	case spec.Destination != nil && v.Rights.RestrictsDatabases():
		return false
	}
	keys := spec.UsedKeys(s.Args)
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(key []byte) bool { return isCut(key) || !v.readsValue(readersOf(spec), s.Database, key) })
}

func isCut(arg []byte) bool { return len(arg) > ShownBytes }

// readers has, for the groups of the command table, a command that reads the values which the group's commands write.
var readers = map[string]string{
	"string": "GET", "bitmap": "GET", "hyperloglog": "GET", "hash": "HGETALL", "list": "LRANGE", "set": "SMEMBERS",
	"sorted-set": "ZRANGE", "geo": "ZRANGE", "stream": "XRANGE", "json": "JSON.GET", "bf": "BF.EXISTS",
	"cf": "CF.EXISTS", "cms": "CMS.QUERY", "topk": "TOPK.LIST",
}

// readersOf returns the commands that a viewer needs for the values in the arguments of a command.
func readersOf(spec *eval.Spec) []string {
	if reader, ok := readers[spec.Group]; ok {
		return []string{reader}
	}
	if spec.IsScript() || spec.Flags&eval.DenyOOM != 0 { // like RESTORE, it may bring a value of any type
		return slices.Sorted(maps.Values(readers))
	}
	return []string{"GET"}
}

// readsAllKeys reports whether the viewer may run some commands on every key. One selector must allow both the keys and the commands.
func (v Viewer) readsAllKeys(commands []string) bool {
	for i := range v.Rights.Selectors {
		one := Viewer{Rights: &acl.Rights{Selectors: v.Rights.Selectors[i : i+1]}}
		if one.Rights.ReadsAllKeys() && one.readsValue(commands, 0, []byte("any")) {
			return true
		}
	}
	return false
}

// readsValue reports whether the viewer may run some commands on a key in a database, which may be AnyDatabase.
func (v Viewer) readsValue(commands []string, database int, key []byte) bool {
	for db := range record.Databases {
		denied := func(name string) bool { return v.Require(uint8(db), name, string(key)) != nil }
		if (db == database || database < 0 || database >= record.Databases) && slices.ContainsFunc(commands, denied) {
			return false
		}
	}
	return true
}
