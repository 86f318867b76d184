package acl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/textfile"
	"github.com/quorddb/quord/internal/base/unicode15"
)

// MaxFile is the longest file of users in bytes. It leaves room for comments.
const MaxFile = 4 * MaxAll

// Named is a user with its name.
type Named struct {
	Name string
	*User
	// Limits is nil unless a file has a line with them.
	Limits *Limits
}

// Line returns the user's line in ACL LIST and in a file, without a line break.
func (n Named) Line() string { return "user " + n.Name + " " + n.User.String() }

// Lines returns the user's lines in a file, with their line breaks.
func (n Named) Lines() string {
	if n.Limits == nil {
		return n.Line() + "\n"
	}
	return n.Line() + "\n" + n.Limits.Line(n.Name)
}

// ParseFile returns the users of a file such as the users.acl of Redis, in its order. Each line is "user NAME RULE ...", a comment
// after #, or empty. Limits.Line may follow the line of its user. An error names the line.
func (t *Table) ParseFile(text string, hash Hasher) (users []Named, err error) {
	if len(text) > MaxFile {
		return nil, fmt.Errorf("the file has more than %d bytes", MaxFile)
	}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(textfile.Decode(text))
	if strings.Contains(text, "\x00") {
		return nil, errors.New("the file has null bytes: want text in UTF-8")
	}
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.Trim(line, spaces)
		if line == "" || line[0] == '#' {
			continue
		}
		if words, hasLimits := strings.CutPrefix(line, LimitWord+" "); hasLimits {
			if err := addLimits(users, words); err != nil {
				return nil, fmt.Errorf("line %d: %w", number, err)
			}
			continue
		}
		u, err := t.parseLine(line, users, hash)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		users = append(users, u)
	}
	return users, nil
}

// addLimits gives the last user the limits in the rest of a line.
func addLimits(users []Named, line string) error {
	name, words, _ := strings.Cut(line, " ")
	if len(users) == 0 || users[len(users)-1].Name != name {
		return errors.New("want the limits of a user right after its rules")
	}
	limits, err := Limits{}.With(strings.Fields(words))
	users[len(users)-1].Limits = &limits
	return err
}

func (t *Table) parseLine(line string, earlier []Named, hash Hasher) (Named, error) {
	if len(line) > maxChange {
		return Named{}, errTooLong
	}
	words := split(line)
	if len(words) < 2 || lower(words[0]) != "user" {
		return Named{}, errors.New("want the word user, a name, and rules")
	}
	name := words[1]
	if err := CheckName(name); err != nil {
		return Named{}, err
	}
	switch {
	case slices.ContainsFunc(earlier, func(n Named) bool { return n.Name == name }):
		return Named{}, unicode15.Errorf("the user %q has an earlier line", name)
	case len(earlier) == MaxUsers:
		return Named{}, fmt.Errorf("more than %d users", MaxUsers)
	}
	u, err := t.NewUser().With(words[2:], hash)
	var invalid *RuleError
	switch {
	case !errors.As(err, &invalid):
		return Named{Name: name, User: u}, err
	case strings.ContainsAny(invalid.Rule[:1], "+-~%&(><#!"):
		return Named{}, unicode15.Errorf("the rule %q: %w", invalid.Rule, invalid.Cause)
	}
	// The word may be a password without its >, and tools log this error.
	return Named{}, fmt.Errorf("word %d is no rule", 3+slices.IndexFunc(words[2:], func(w string) bool { return redacted(w) == invalid.Rule }))
}
