package backup

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
)

// Selection chooses keys. The zero value stands for everything; any other one for keys alone, without scripts, libraries, keyspaces and
// ledgers.
type Selection struct {
	// Match is a pattern as for KEYS, or empty.
	Match []byte
	// Database is the only one, or nil.
	Database *uint8
}

// All reports whether the selection leaves nothing out.
func (s Selection) All() bool { return len(s.Match) == 0 && s.Database == nil }

// Matches reports whether a name is chosen in some database.
func (s Selection) Matches(name []byte) bool { return len(s.Match) == 0 || eval.Match(s.Match, name) }

// HasDatabase reports whether some keys of a database are chosen.
func (s Selection) HasDatabase(database uint8) bool {
	return s.Database == nil || *s.Database == database
}

// Has reports whether a key is chosen.
func (s Selection) Has(k parts.Key) bool { return s.HasDatabase(k.Database) && s.Matches(k.Name) }

// hasKind reports whether items of a kind can be chosen. Users have a flag of their own.
func (s Selection) hasKind(kind parts.Kind) bool {
	return s.All() || kind == parts.KeyItem || kind == parts.TimeItem || kind == parts.UsersItem
}

const someKeys = " (some keys, "

// job returns the name under which the cluster records the restore of a backup. A restore continues only one with the same name.
func (s Selection) job(b *Backup) string {
	if s.All() {
		return b.Name
	}
	database := -1
	if s.Database != nil {
		database = int(*s.Database)
	}
	return fmt.Sprintf("%s%s%.16s)", b.Name, someKeys, checksum(fmt.Appendf(nil, "%d %s", database, s.Match)))
}

// isWhole reports whether a job restores everything.
func isWhole(job string) bool { return !strings.Contains(job, someKeys) }
