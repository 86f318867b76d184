package acl

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// databases is the set of databases that a selector allows, by the rules of Valkey 9.1. The zero value has all.
type databases struct {
	restricted bool
	numbers    []int // ascending, and never modified
}

// databasesRule begins the rule that lists the databases, such as db=0,3.
const databasesRule = "db="

// parseDatabases parses the list of a databasesRule. It may name databases that the cluster lacks.
func parseDatabases(list string) (databases, error) {
	d := databases{restricted: true}
	for word := range strings.SplitSeq(list, ",") {
		n, err := strconv.ParseInt(word, 10, 32)
		switch {
		case errors.Is(err, strconv.ErrRange), err == nil && n < 0:
			return d, errDatabaseRange
		case err != nil:
			return d, errSyntax
		}
		d.numbers = append(d.numbers, int(n))
	}
	slices.Sort(d.numbers)
	d.numbers = slices.Compact(d.numbers)
	return d, nil
}

func (d databases) allows(number int) bool {
	return !d.restricted || slices.Contains(d.numbers, number)
}

// Databases returns the rule about databases, as in ACL LIST, or "" if the selector allows all.
func (s *Selector) Databases() string {
	switch d := s.databases; {
	case !d.restricted:
		return ""
	case len(d.numbers) == 0:
		return "resetdbs"
	}
	var words []string
	for _, n := range s.databases.numbers {
		words = append(words, strconv.Itoa(n))
	}
	return databasesRule + strings.Join(words, ",")
}

// RestrictsDatabases reports whether a selector has a rule about databases. Versions before format 3 cannot parse such rights.
func (r *Rights) RestrictsDatabases() bool { return r.restrictsDatabases }
