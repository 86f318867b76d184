package backup

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Selection chooses keys. The zero value stands for everything; one with Match or Database for keys alone, without scripts, libraries,
// keyspaces and ledgers. The indexes belong to the whole of database 0.
type Selection struct {
	// Match has the patterns of the names, or is nil.
	Match *pattern.Set
	// Database is the only one, or nil.
	Database *uint8
	// NoIndexes leaves out the definitions of the indexes.
	NoIndexes bool
}

// All reports whether the selection leaves no key out.
func (s Selection) All() bool { return s.Match == nil && s.Database == nil }

// Matches reports whether a name is chosen in some database.
func (s Selection) Matches(name []byte) bool { return s.Match.Matches(name) }

// HasDatabase reports whether some keys of a database are chosen.
func (s Selection) HasDatabase(database uint8) bool {
	return s.Database == nil || *s.Database == database
}

// HasIndexes reports whether the definitions of the indexes are chosen. A flush of database 0 drops them, so its restore brings them back.
func (s Selection) HasIndexes() bool { return !s.NoIndexes && s.Match == nil && s.HasDatabase(0) }

// Has reports whether a key is chosen.
func (s Selection) Has(k parts.Key) bool { return s.HasDatabase(k.Database) && s.Match.Choose(k.Name) }

// hasKind reports whether items of a kind can be chosen. Users have a flag of their own.
func (s Selection) hasKind(kind parts.Kind) bool {
	if kind == parts.IndexesItem {
		return s.HasIndexes()
	}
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
