package acl

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/unicode15"
)

// Bounds of the users. The sizes are in bytes.
const (
	MaxUsers = 1000
	MaxName  = 256
	MaxUser  = 4 << 10 // the text of one user
	MaxAll   = 1 << 20 // the names and texts of all users
)

// Users are the users of a cluster, as the registry stores them. They lack Default until it is changed.
type Users struct {
	// Revision is the registry's revision at the latest change of a user.
	Revision uint64 `json:"revision"`
	// List ascends by name.
	List []Stored `json:"list"`
}

// Stored is a user as text. Names and patterns may have any bytes, which JSON cannot hold in a string.
type Stored struct {
	Name []byte `json:"name"`
	// Text is the result of User.String. It is empty in a Change that deletes the user.
	Text []byte `json:"text,omitempty"`
	// Revision is the registry's revision at the latest change of this user. In a Change it is the revision that the sender has
	// read, or 0 if the user did not exist.
	Revision uint64 `json:"revision,omitempty"`
	// Created is the revision that added the user. So a node notices a deletion even if the name is used again at once.
	Created uint64 `json:"created,omitempty"`
	// Limits need format.UserLimits.
	Limits Limits `json:"limits,omitzero"`
}

// Equal reports whether two versions of a user have the same rules and limits.
func (s Stored) Equal(other Stored) bool {
	return bytes.Equal(s.Text, other.Text) && s.Limits == other.Limits
}

// IsOpen reports whether the user is enabled, needs no password and has all rights. Text begins with User.Flags.
func (s Stored) IsOpen() bool {
	return strings.HasPrefix(string(s.Text), "on nopass ") && strings.HasSuffix(string(s.Text), " ~* &* +@all")
}

// Change stores and deletes users, all or none.
type Change struct {
	Users []Stored `json:"users"`
}

// ErrOutdated is returned when a user has changed since the sender of a Change has read it. The sender reads it again, so that it
// cannot undo a concurrent revocation.
var ErrOutdated = errors.New("a user was changed at the same time")

// CheckName returns an error if no user can have this name.
func CheckName(name string) error {
	switch {
	case hasSpace(name):
		return errSpaceInName
	case name == "" || len(name) > MaxName:
		return fmt.Errorf("the name of a user has %d bytes: want 1 to %d", len(name), MaxName)
	}
	return nil
}

// Of returns the user with a name. Its Revision is 0 if there is none.
func (u Users) Of(name string) Stored {
	if i, found := u.find([]byte(name)); found {
		return u.List[i]
	}
	return Stored{Name: []byte(name)}
}

func (u Users) find(name []byte) (int, bool) {
	return slices.BinarySearchFunc(u.List, name, func(s Stored, name []byte) int { return bytes.Compare(s.Name, name) })
}

// Changed returns the users after a change, which gets the given revision. If it changes nothing, they keep theirs. Changed does not
// parse the texts, because all versions must come to the same result.
func (u Users) Changed(c Change, revision uint64) (Users, error) {
	next := Users{Revision: u.Revision, List: slices.Clone(u.List)}
	for _, wanted := range c.Users {
		present := next.Of(string(wanted.Name))
		i, found := next.find(wanted.Name)
		switch {
		case wanted.Revision != present.Revision:
			return u, ErrOutdated
		case wanted.Equal(present):
			continue
		case len(wanted.Text) == 0 && string(wanted.Name) == Default:
			return u, ErrDeleteDefault
		case len(wanted.Text) == 0:
			next.List = slices.Delete(next.List, i, i+1)
		case found:
			next.List[i].Text, next.List[i].Limits, next.List[i].Revision = wanted.Text, wanted.Limits, revision
		default:
			next.List = slices.Insert(next.List, i, Stored{Name: wanted.Name, Text: wanted.Text, Revision: revision, Created: revision, Limits: wanted.Limits})
		}
		next.Revision = revision
	}
	if err := next.Check(); err != nil {
		return u, err
	}
	return next, nil
}

// ErrDeleteDefault is returned when a change would delete Default.
const ErrDeleteDefault cause = "The 'default' user cannot be removed"

// Check returns an error if the users are out of order or beyond their bounds.
func (u Users) Check() error {
	size := 0
	for i, s := range u.List {
		if err := CheckName(string(s.Name)); err != nil {
			return err
		}
		switch {
		case len(s.Text) > MaxUser:
			return errTooLong
		case !s.Limits.valid():
			return unicode15.Errorf("the user %q has invalid limits", s.Name)
		case i > 0 && bytes.Compare(u.List[i-1].Name, s.Name) >= 0, len(s.Text) == 0, s.Created == 0, s.Revision < s.Created, u.Revision < s.Revision:
			return unicode15.Errorf("the user %q is out of order, or has no rules or a wrong revision", s.Name)
		}
		size += len(s.Name) + len(s.Text)
	}
	if len(u.List) > MaxUsers || size > MaxAll {
		return fmt.Errorf("%d users would take %d bytes: the limits are %d users and %d bytes", len(u.List), size, MaxUsers, MaxAll)
	}
	return nil
}
