package registry

import (
	"errors"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/acl"
)

// maxUsersCommand takes the place of MaxCommand for a change of users, which may replace all of them.
const maxUsersCommand = 4 * acl.MaxAll

// Users returns the users of the cluster.
func (r *Registry) Users() acl.Users { return r.users }

func (r *Registry) changeUsers(c *acl.Change) *Error {
	if !r.settings.Has(format.Users) {
		return refuse(ErrFormat, "users need format %d, and the cluster uses format %d", format.Users.Since, r.settings.Format)
	}
	if !r.settings.Has(format.UserLimits) && slices.ContainsFunc(c.Users, func(s acl.Stored) bool { return s.Limits != acl.Limits{} }) {
		return refuse(ErrFormat, "limits of users need format %d, and the cluster uses format %d", format.UserLimits.Since, r.settings.Format)
	}
	next, err := r.users.Changed(*c, r.revision+1)
	switch {
	case errors.Is(err, acl.ErrOutdated):
		return refuse(ErrStale, "%v", err)
	case err != nil:
		return refuse(ErrInvalid, "%v", err)
	case next.Revision != r.users.Revision:
		r.users = next
		r.revision++
	}
	return nil
}

// maxEncoded returns the length that the encoded command may have.
func (c *Command) maxEncoded() int {
	if c.ChangeUsers != nil {
		return maxUsersCommand
	}
	if c.AdoptLayout != nil {
		return maxLayoutCommand
	}
	return MaxCommand
}
