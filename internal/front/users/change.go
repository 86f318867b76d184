package users

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

// ErrOwnPassword is returned when the default user should lose its password at a node that has its own.
var ErrOwnPassword = errors.New("this node was started with --password, so clients always need a password")

// Stores reports whether the format of the cluster has users.
func (d *Directory) Stores() bool { return d.cfg.Store.Format().Has(format.Users) }

// change stores the change that compute makes of the present users. It repeats both if a user has changed in between.
func (d *Directory) change(ctx context.Context, compute func(*state) (acl.Change, error)) error {
	if err := d.cfg.Store.Format().Require(format.Users, "a change of users"); err != nil {
		return err
	}
	for ctx.Err() == nil {
		c, err := compute(d.state.Load())
		if err == nil {
			err = d.cfg.Store.ChangeUsers(ctx, c)
		}
		if !errors.Is(err, acl.ErrOutdated) {
			return err
		}
	}
	return ctx.Err()
}

// storing returns the part of a change that stores a user, who keeps its limits, or deletes it if u is nil.
func (s *state) storing(name string, u *acl.User) acl.Stored {
	c := acl.Stored{Name: []byte(name), Revision: s.stored.Of(name).Revision}
	if u != nil {
		c.Text, c.Limits = []byte(u.String()), s.stored.Of(name).Limits
	}
	return c
}

// user returns a user at the revision of s, or a new one.
func (s *state) user(name string) (*acl.User, error) {
	stored := s.stored.Of(name)
	if stored.Revision == 0 && name == acl.Default {
		return initialDefault(s.requirePass), nil
	}
	return command.RuleTable().Parse(string(stored.Text))
}

// Set applies the rules of ACL SETUSER.
func (d *Directory) Set(ctx context.Context, name string, rules []string) error {
	if err := acl.CheckName(name); err != nil {
		return err
	}
	return d.change(ctx, func(s *state) (acl.Change, error) {
		u, err := s.user(name)
		if err != nil {
			return acl.Change{}, err
		}
		ownPassword := name == acl.Default && d.cfg.Password != "" && acl.ChangesPasswords(rules)
		if ownPassword { // as in Redis, a further password leaves the present one valid
			u = d.withOwnPassword(name, u)
		}
		u, err = u.With(rules, auth.HashLike)
		if err == nil {
			u, err = d.confined(u)
		}
		switch {
		case err != nil:
			return acl.Change{}, err
		case ownPassword && u.NoPassword:
			return acl.Change{}, ErrOwnPassword
		}
		return acl.Change{Users: []acl.Stored{s.storing(name, u)}}, d.checkFormat(u)
	})
}

// limit changes the limits of a user by the words of QUORD.USERS LIMIT, and returns the new ones.
func (d *Directory) limit(ctx context.Context, name string, words []string) (limits acl.Limits, err error) {
	err = d.change(ctx, func(s *state) (acl.Change, error) {
		if s.accounts[name] == nil {
			return acl.Change{}, fmt.Errorf("there is no user %.256q: ACL SETUSER creates one", name)
		}
		u, err := s.user(name)
		if err != nil {
			return acl.Change{}, err
		}
		stored := s.storing(name, u)
		limits, err = stored.Limits.With(words)
		stored.Limits = limits
		return acl.Change{Users: []acl.Stored{stored}}, cmp.Or(err, d.checkLimits(limits))
	})
	return limits, err
}

// checkLimits returns an error if the format of the cluster cannot store the limits.
func (d *Directory) checkLimits(l acl.Limits) error {
	if l == (acl.Limits{}) {
		return nil
	}
	return d.cfg.Store.Format().Require(format.UserLimits, "a limit of a user")
}

// confined returns the user that a change stores for u.
func (d *Directory) confined(u *acl.User) (*acl.User, error) {
	if !d.cfg.RedisRules {
		return u, nil
	}
	return command.ConfineAsInRedis(u)
}

// checkFormat returns an error if a node of the cluster's format could not parse or confine the user.
func (d *Directory) checkFormat(u *acl.User) error {
	if _, err := command.Confine(u); err != nil && d.cfg.Store.Format().Has(format.ConfinedUsers) {
		return fmt.Errorf("with the denials of Quord's administrative commands: %w", err)
	}
	if !u.RestrictsDatabases() {
		return nil
	}
	return d.cfg.Store.Format().Require(format.DatabaseRules, "a rule about databases")
}

// SetDefaultPassword executes CONFIG SET requirepass with the slow hash of the password, or "" for none.
func (d *Directory) SetDefaultPassword(ctx context.Context, hash string) error {
	if hash == "" {
		return d.Set(ctx, acl.Default, []string{"nopass"})
	}
	return d.Set(ctx, acl.Default, []string{"resetpass", "#" + hash})
}

// delete deletes users, and returns how many have existed.
func (d *Directory) delete(ctx context.Context, names []string) (deleted int, err error) {
	names = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool { return acl.CheckName(name) != nil })
	switch {
	case slices.Contains(names, acl.Default):
		return 0, acl.ErrDeleteDefault
	case len(names) > acl.MaxUsers:
		return 0, fmt.Errorf("%d names: a cluster has at most %d users", len(names), acl.MaxUsers)
	}
	err = d.change(ctx, func(s *state) (c acl.Change, _ error) {
		deleted = 0
		for _, name := range names { // also the unknown ones, because this node's copy may be outdated
			c.Users = append(c.Users, s.storing(name, nil))
			if s.accounts[name] != nil {
				deleted++
			}
		}
		return c, nil
	})
	return deleted, err
}

// load stores the users of a file in the place of those with the same names. With replace, it deletes all others but the default user.
func (d *Directory) load(ctx context.Context, text string, replace, dryRun bool) (done admin.LoadedUsers, err error) {
	file, err := command.RuleTable().ParseFile(text, auth.HashLike)
	if err != nil {
		return done, err
	}
	for i, u := range file {
		file[i].User, err = d.confined(u.User)
		if err != nil {
			return done, fmt.Errorf("user %s: %w", u.Name, err)
		}
	}
	compute := func(s *state) (c acl.Change, _ error) {
		done = admin.LoadedUsers{Stored: []string{}, Deleted: []string{}}
		for _, u := range file {
			stored := s.storing(u.Name, u.User)
			if u.Limits != nil {
				stored.Limits = *u.Limits
			}
			if err := cmp.Or(d.checkFormat(u.User), d.checkLimits(stored.Limits)); err != nil {
				return c, fmt.Errorf("user %s: %w", u.Name, err)
			}
			c.Users, done.Stored = append(c.Users, stored), append(done.Stored, u.Name)
		}
		for _, other := range s.stored.List {
			if name := string(other.Name); replace && name != acl.Default && !slices.Contains(done.Stored, name) {
				c.Users, done.Deleted = append(c.Users, s.storing(name, nil)), append(done.Deleted, name)
			}
		}
		_, err := s.stored.Changed(c, s.stored.Revision+1)
		return c, err
	}
	if dryRun && d.Stores() {
		_, err = compute(d.state.Load())
	} else {
		err = d.change(ctx, compute)
	}
	return done, err
}

// dump returns the users with their limits as a file for load. It lacks the node's own password, and the default user if that was never changed.
func (d *Directory) dump() string {
	var file strings.Builder
	s := d.state.Load()
	if s.requirePass != "" && s.stored.Of(acl.Default).Revision == 0 {
		file.WriteString(acl.Named{Name: acl.Default, User: initialDefault(s.requirePass)}.Line() + "\n")
	}
	for _, u := range s.stored.List {
		fmt.Fprintf(&file, "user %s %s\n", u.Name, u.Text)
		if u.Limits != (acl.Limits{}) {
			file.WriteString(u.Limits.Line(string(u.Name)))
		}
	}
	return file.String()
}
