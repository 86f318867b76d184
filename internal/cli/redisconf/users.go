package redisconf

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

// loadUsers sets Users from the declared ones. As in Redis, a line for the default user takes the place of requirepass. But requirepass holds beside an ACL
// file without such a line, where Redis drops it.
func (l *loader) loadUsers(users []acl.Named) (err error) {
	switch {
	case !slices.ContainsFunc(users, isDefault):
		rules := []string{acl.Default, "on", "~*", "&*", "+@all", "nopass"}
		if l.Node.Password != "" {
			rules = append(rules, ">"+l.Node.Password)
		}
		u, err := parseUser(rules)
		if err != nil {
			return err
		}
		users = append(users, u)
	case l.Node.Password != "":
		l.Warnings = append(l.Warnings, "requirepass has no effect, because the user default has rules of its own")
	}
	if len(users) > acl.MaxUsers {
		return fmt.Errorf("%d users: want at most %d", len(users), acl.MaxUsers)
	}
	reachable := slices.ContainsFunc(l.Binds, func(b node.Bind) bool { return !config.IsLoopback(b.Addr) })
	for _, u := range users {
		for _, name := range l.disabled {
			u.User, err = u.With([]string{"-" + name}, auth.HashLike)
			if err != nil {
				return fmt.Errorf("DISABLE_COMMANDS: %.64q is no command", name)
			}
		}
		l.Users += u.Lines()
		if isDefault(u) && u.Enabled && u.NoPassword {
			if err := l.checkOpen(); err != nil {
				return err
			}
		}
		switch name := strings.Trim(strconv.Quote(u.Name), `"`); {
		case !reachable || !u.Enabled || !u.NoPassword:
		case l.Protected:
			l.Warnings = append(l.Warnings, fmt.Sprintf("the user %s has no password, so its clients on other machines and in other containers "+
				"are refused: set one (--requirepass), or --protected-mode no", name))
		default:
			l.Warnings = append(l.Warnings, fmt.Sprintf("the user %s has no password, and the protected mode is off: everybody who reaches the port "+
				"has its rights. --requirepass sets a password", name))
		}
	}
	return nil
}

func isDefault(u acl.Named) bool { return u.Name == acl.Default }

// allHavePasswords reports whether the declared users include the default one, and none lets a client in without a password.
func allHavePasswords(users []acl.Named) bool {
	return slices.ContainsFunc(users, isDefault) && !slices.ContainsFunc(users, func(u acl.Named) bool { return u.Enabled && u.NoPassword })
}

// declaredUsers returns the users of the ACL file, or those of the directives.
func (l *loader) declaredUsers() (users []acl.Named, _ error) {
	if l.aclFile != "" {
		if len(l.userLines) > 0 {
			return nil, l.userLines[0].errorf("want the users either here or in the aclfile, not in both")
		}
		text, err := readFile(l.aclFile)
		if err == nil {
			users, err = command.RuleTable().ParseFile(text, auth.HashLike)
		}
		if err != nil {
			return nil, fmt.Errorf("aclfile %s: %w", l.aclFile, err)
		}
	}
	for _, d := range l.userLines {
		u, err := parseUser(d.values)
		if err == nil && slices.ContainsFunc(users, func(earlier acl.Named) bool { return earlier.Name == u.Name }) {
			err = fmt.Errorf("%q is declared twice", u.Name)
		}
		if err != nil {
			return nil, d.errorf("%w", err)
		}
		users = append(users, u)
	}
	return users, nil
}

// parseUser returns the user for a name and its rules.
func parseUser(words []string) (acl.Named, error) {
	if err := acl.CheckName(words[0]); err != nil {
		return acl.Named{}, err
	}
	u, err := command.RuleTable().NewUser().With(words[1:], auth.HashLike)
	if invalid, ok := errors.AsType[*acl.RuleError](err); ok {
		err = fmt.Errorf("the rule %q: %w", acl.WithoutSecret(invalid.Rule), invalid.Cause)
	}
	return acl.Named{Name: words[0], User: u}, err
}
