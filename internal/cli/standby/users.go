package standby

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/acl"
)

// user is a line of QUORD.USERS DUMP: "user NAME RULE ...". limits is the line that follows it if the user has limits.
type user struct{ name, line, limits string }

// lines returns the text that gives a present user these rules and limits.
func (u user) lines(present user) string {
	if u.limits == "" && present.limits != "" {
		return u.line + acl.Limits{}.Line(u.name)
	}
	return u.line + u.limits
}

// usersIn returns the users of a dump by their quoted names.
func usersIn(dump string) map[string]user {
	all := map[string]user{}
	for line := range strings.Lines(dump) {
		word, rest, _ := strings.Cut(line, " ")
		name, _, _ := strings.Cut(rest, " ")
		quoted := strconv.QuoteToASCII(name)
		if word == acl.LimitWord {
			all[quoted] = user{name, all[quoted].line, line}
		} else {
			all[quoted] = user{name: name, line: line}
		}
	}
	return all
}

// copyUsers stores the users of a dump that differ, and deletes the copied ones that it lacks.
func (p *policies) copyUsers(ctx context.Context, dump string) error {
	own, err := p.cluster.Do(ctx, "ACL", "WHOAMI")
	if err != nil {
		return fmt.Errorf("ask the target for the user of this command: %w", err)
	}
	reply, err := p.cluster.Do(ctx, "QUORD.USERS", "DUMP")
	if err != nil {
		return fmt.Errorf("read the users of the target: %w", err)
	}
	wanted, present := usersIn(dump), usersIn(fmt.Sprint(reply))
	deleted, err := gone(ctx, p, keycopy.UserNames, "user", wanted, present)
	if err != nil {
		return err
	}
	for _, name := range deleted {
		u := present[name]
		if u.name == own || u.name == "default" {
			p.say(fmt.Sprintf("the source lacks the user %s, which stays at the target", name))
		} else if _, err := p.cluster.Do(ctx, "ACL", "DELUSER", u.name); err != nil {
			return fmt.Errorf("delete the user %s: %w", name, err)
		}
	}
	if err := p.copied.Remove(ctx, keycopy.UserNames, deleted); err != nil {
		return err
	}
	var changed strings.Builder
	p.ownUser = ""
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		switch u := wanted[name]; {
		case u == present[name]:
		case u.name == own:
			p.ownUser = u.lines(present[name])
			p.say(fmt.Sprintf("this command runs as the user %s, which therefore gets the password and rights of the source only at %s", name, p.switchOver()))
		default:
			changed.WriteString(u.lines(present[name]))
		}
	}
	return p.storeUsers(ctx, changed.String())
}

// storeOwnUser stores the user of the command, if the switch-over has begun.
func (p *policies) storeOwnUser(ctx context.Context) error {
	if p == nil || !p.last {
		return nil
	}
	return p.storeUsers(ctx, p.ownUser)
}

func (p *policies) storeUsers(ctx context.Context, lines string) error {
	if lines == "" {
		return nil
	}
	if _, err := p.cluster.Do(ctx, "QUORD.USERS", "LOAD", lines); err != nil {
		return fmt.Errorf("the users are not copied: %w", err)
	}
	p.Loaded(lines)
	return nil
}
