package report

import (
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
		return len(s.Args) > 1 && !isCut(s.Args[1]) && v.Rights.AllowsChannel(s.Args[1], false)
	case spec.ACL()&eval.PubSubCategory != 0:
		return false
	case v.Rights.ReadsAllKeys():
		return true
	case spec.IsScript(), spec.Derived: // any argument may name a key
		return false
	case s.Omits && spec.HasSeveralKeys(), !s.Omits && !spec.CheckArity(len(s.Args)): // the keys cannot be found
		return false
	case spec.Destination != nil && v.Rights.RestrictsDatabases():
		return false
	}
	keys := spec.UsedKeys(s.Args)
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(key []byte) bool { return isCut(key) || !v.readsValue(s.Database, key) })
}

func isCut(arg []byte) bool { return len(arg) > ShownBytes }

// readsValue reports whether the viewer may GET a key in a database, which may be AnyDatabase.
func (v Viewer) readsValue(database int, key []byte) bool {
	for db := range record.Databases {
		if (db == database || database < 0 || database >= record.Databases) && v.Require(uint8(db), "GET", string(key)) != nil {
			return false
		}
	}
	return true
}
