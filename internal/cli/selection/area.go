package selection

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
)

// An Area is the part of the target in which some keys lie: a database or all of them, and the beginnings of the names. It is a text,
// so that a copy can leave it at the target for other copies. "3=6162,63" has the names in database 3 that begin with "ab" or "c".
// The empty Area has all keys.
type Area string

// AreaOf returns the area of the names with some beginnings, in a database or in AllDatabases.
func AreaOf(database int, beginnings ...string) Area {
	var all []string
	for _, b := range beginnings {
		all = append(all, hex.EncodeToString([]byte(b)))
	}
	return Area(strconv.Itoa(database) + "=" + strings.Join(all, ","))
}

// Area returns an area with all chosen keys at the target.
func (s Keys) Area() Area {
	if s.Match == nil {
		return AreaOf(s.Into(), s.IntoPrefix)
	}
	var beginnings []string
	for _, p := range s.Match.Patterns() {
		beginnings = append(beginnings, s.Rename(p[:strings.IndexAny(p+"*", `*?[\`)]))
	}
	return AreaOf(s.Into(), beginnings...)
}

// Overlaps reports whether a key can lie in both areas.
func (a Area) Overlaps(b Area) bool {
	database, beginnings := a.split()
	otherDatabase, others := b.split()
	if database != otherDatabase && database != AllDatabases && otherDatabase != AllDatabases {
		return false
	}
	return slices.ContainsFunc(beginnings, func(one string) bool {
		return slices.ContainsFunc(others, func(other string) bool { return strings.HasPrefix(one, other) || strings.HasPrefix(other, one) })
	})
}

// split returns the database, and the beginnings in hexadecimal digits. A text that is no area has all keys.
func (a Area) split() (database int, beginnings []string) {
	number, names, _ := strings.Cut(string(a), "=")
	database, err := strconv.Atoi(number)
	if err != nil {
		return AllDatabases, []string{""}
	}
	return database, strings.Split(names, ",")
}
