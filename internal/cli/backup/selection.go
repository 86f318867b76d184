package backup

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Selection chooses keys. The zero value stands for everything; any other one for keys alone, without scripts, libraries, keyspaces and
// ledgers.
type Selection struct {
	// Match has the patterns of the names, or is nil.
	Match *pattern.Set
	// Database is the only one, or nil.
	Database *uint8
}

// All reports whether the selection leaves nothing out.
func (s Selection) All() bool { return s.Match == nil && s.Database == nil }

// Matches reports whether a name is chosen in some database.
func (s Selection) Matches(name []byte) bool { return s.Match.Matches(name) }

// HasDatabase reports whether some keys of a database are chosen.
func (s Selection) HasDatabase(database uint8) bool {
	return s.Database == nil || *s.Database == database
}

// Has reports whether a key is chosen.
func (s Selection) Has(k parts.Key) bool { return s.HasDatabase(k.Database) && s.Match.Choose(k.Name) }

// hasKind reports whether items of a kind can be chosen. Users have a flag of their own.
func (s Selection) hasKind(kind parts.Kind) bool {
	return s.All() || kind == parts.KeyItem || kind == parts.TimeItem || kind == parts.UsersItem
}

// mark returns what follows the name of the backup in that of a restore. A restore continues only one with the same name.
func (s Selection) mark() string {
	if s.All() {
		return ""
	}
	database := -1
	if s.Database != nil {
		database = int(*s.Database)
	}
	patterns := strings.Join(s.Match.Patterns(), "\x00") // no argument of a program has this byte
	return fmt.Sprintf("%s%.16s)", admin.SomeKeys, checksum(fmt.Appendf(nil, "%d %s", database, patterns)))
}
