package command

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
)

// absentAdmin are the commands in the category @admin of Redis or Valkey that Quord lacks. Their subcommands count too.
var absentAdmin = strings.Fields(`failover psync replicaof slaveof debug pfdebug pfselftest shutdown sentinel commandlog
	module cluster hotkeys backup`)

// ConfineAsInRedis returns a user whose rules were written for Redis. A selector that denies an administrative command of Redis then also
// denies those of Quord, except the ones that it allows by name. Otherwise a user with +@all -acl could widen its rights with QUORD.USERS.
func ConfineAsInRedis(u *acl.User) (*acl.User, error) {
	var ofRedis, own []string
	for _, container := range public {
		for _, s := range append([]*eval.Spec{container}, container.Subcommands...) {
			switch name := s.FullName(); {
			case s.ACL()&eval.AdminCategory == 0:
			case strings.HasPrefix(name, "quord."):
				own = append(own, name)
			default:
				ofRedis = append(ofRedis, name)
			}
		}
	}
	return u.WithInSelectors(func(s *acl.Selector) (added []string) {
		rules := strings.Fields(s.Commands())
		if !slices.ContainsFunc(rules, deniesAbsentAdmin) && !slices.ContainsFunc(ofRedis, func(name string) bool { return !s.Allows(name) }) {
			return nil
		}
		for _, name := range own {
			if !s.Allows(name) || slices.Contains(rules, "+"+name) {
				continue
			}
			added = append(added, "-"+name)
			for _, rule := range rules {
				if strings.HasPrefix(rule, "+"+name+"|") { // a first argument, which the denial would take away
					added = append(added, rule)
				}
			}
		}
		return added
	})
}

// deniesAbsentAdmin reports whether a rule denies one of absentAdmin. These commands are in no category here, so only a rule tells.
func deniesAbsentAdmin(rule string) bool {
	name, _, _ := strings.Cut(rule[1:], "|")
	return rule[0] == '-' && slices.Contains(absentAdmin, name) && !isPresentSubcommand(rule[1:])
}

// isPresentSubcommand reports whether Quord has a subcommand such as cluster|info. Its own category then decides.
func isPresentSubcommand(name string) bool {
	return slices.ContainsFunc(All(), func(s *eval.Spec) bool { return s.Container != nil && s.FullName() == name })
}
