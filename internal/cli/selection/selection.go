// Package selection decides which keys a copy takes, and where it puts them. Restores, imports, exports and standbys all use it.
//
// A key has one database and name at the source, and one at the target. Two chosen keys of one database never get the same name.
// The caller makes sure that only one database goes to Keys.IntoDatabase.
//
// Any goroutine may use a Keys.
package selection

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/cli/pattern"
	"github.com/quorddb/quord/internal/front/usage"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
)

// AllDatabases stands for the number of a database if none is chosen.
const AllDatabases = -1

// MaxPrefix bounds Keys.IntoPrefix in bytes, so that it fits into a pattern of SCAN.
const MaxPrefix = 256

// Keys chooses keys, and renames them. The zero value stands for everything, and leaves each key in its place.
type Keys struct {
	// Match has the patterns of the names at the source, or is nil.
	Match *pattern.Set
	// Database is the only one of the source, or nil.
	Database *int
	// MissingOnly leaves out the keys that the target has. Only a restore heeds it.
	MissingOnly bool
	// NoFunctions leaves out the libraries of functions, and NoIndexes the definitions of the indexes.
	NoFunctions, NoIndexes bool

	// IntoDatabase gets all chosen keys. If it is nil, each key keeps the number of its database.
	IntoDatabase *int
	// IntoPrefix is put before each name.
	IntoPrefix string
}

// Number returns the value for Keys.Database or Keys.IntoDatabase. It returns nil for AllDatabases.
func Number(database int) *int {
	if database == AllDatabases {
		return nil
	}
	return &database
}

// All reports whether the selection leaves no key out, and renames none.
func (s Keys) All() bool {
	return s.Match == nil && s.Database == nil && !s.MissingOnly && !s.Renames()
}

// Renames reports whether a key may get another name or database.
func (s Keys) Renames() bool { return s.IntoPrefix != "" || s.Into() != s.From() }

// ByName reports whether only some names at the target belong to the copy. It then has no functions and indexes, because all names share those.
func (s Keys) ByName() bool { return s.Match != nil || s.IntoPrefix != "" }

// From returns the only database of the source, or AllDatabases.
func (s Keys) From() int {
	if s.Database == nil {
		return AllDatabases
	}
	return *s.Database
}

// Into returns the only database of the target, or AllDatabases.
func (s Keys) Into() int { return s.Place(s.From()) }

// Place returns the database that gets the keys of a database of the source.
func (s Keys) Place(database int) int {
	if s.IntoDatabase == nil {
		return database
	}
	return *s.IntoDatabase
}

// HasDatabase reports whether some keys of a database of the source are chosen.
func (s Keys) HasDatabase(database int) bool { return s.Database == nil || *s.Database == database }

// HasIndexes reports whether the definitions of the indexes are chosen. They belong to the whole of database 0. A flush of that database
// drops them, so its restore brings them back.
func (s Keys) HasIndexes() bool {
	return !s.NoIndexes && !s.ByName() && s.HasDatabase(0) && s.Place(0) == 0
}

// Matches reports whether a name of the source is chosen in some database.
func (s Keys) Matches(name []byte) bool { return s.Match.Matches(name) }

// Has reports whether a key of the source is chosen. It notes the patterns that match, for their Warn.
func (s Keys) Has(database int, name []byte) bool {
	return s.HasDatabase(database) && s.Match.Choose(name)
}

// Rename returns the name that a key gets at the target.
func (s Keys) Rename(name string) string { return s.IntoPrefix + name }

// RenameAll replaces names by those at the target, and returns them.
func (s Keys) RenameAll(names []string) []string {
	for i := range names {
		names[i] = s.Rename(names[i])
	}
	return names
}

// Original returns the name at the source for a result of Rename.
func (s Keys) Original(name string) string { return strings.TrimPrefix(name, s.IntoPrefix) }

// Covers reports whether a name at the target belongs to the copy: a chosen key would get it, or be built under it.
func (s Keys) Covers(name string) bool {
	if s.hasRenamed(name) {
		return true
	}
	end := strings.LastIndexByte(name, '\x7f')
	return end >= 0 && parts.StagingName(name[:end]) == name && s.hasRenamed(name[:end])
}

func (s Keys) hasRenamed(name string) bool {
	original, found := strings.CutPrefix(name, s.IntoPrefix)
	return found && s.Matches([]byte(original))
}

// TargetPattern returns a pattern for SCAN that matches the names of all chosen keys at the target, and perhaps others.
// It is empty for all names.
func (s Keys) TargetPattern() string {
	cover := s.Match.Cover()
	if s.IntoPrefix == "" {
		return cover
	}
	all := usage.Pattern(s.IntoPrefix)
	if cover == "" || len(all)+len(cover) > eval.MaxPattern {
		return all
	}
	return strings.TrimSuffix(all, "*") + cover
}

// Digest returns a short text that tells the chosen keys and their places from those of other selections.
func (s Keys) Digest() string {
	text := fmt.Sprintf("%d %s", s.From(), strings.Join(s.Match.Patterns(), "\x00")) // no argument of a program has this byte
	if s.Renames() {
		text = fmt.Sprintf("into %d %q %s", s.Into(), s.IntoPrefix, text)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text)))
}
