package users

import (
	"slices"

	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

// DefaultPasswords returns the slow hashes that a cluster has for the default user. requirePass is the parameter of format 1.
func DefaultPasswords(stored acl.Users, requirePass string) []string {
	s := stored.Of(acl.Default)
	if s.Revision == 0 {
		return initialDefault(requirePass).Passwords
	}
	u, err := command.RuleTable().Parse(string(s.Text))
	if err != nil {
		return nil // Adopt disables such a user
	}
	return u.Passwords
}

func (d *Directory) isReplaced(hash string) bool { return slices.Contains(d.cfg.Replaced, hash) }

// replaces reports whether the node's own password takes the place of some passwords of the default user.
func (d *Directory) replaces(u *acl.User) bool { return slices.ContainsFunc(u.Passwords, d.isReplaced) }

// laterPasswords returns the passwords of the default user without the replaced ones. They are kept, so that a right one is hashed once.
func (d *Directory) laterPasswords(v *Version) *auth.Passwords {
	if v.later.Load() == nil {
		v.later.CompareAndSwap(nil, auth.NewPasswords(slices.DeleteFunc(slices.Clone(v.Passwords), d.isReplaced)))
	}
	return v.later.Load()
}
