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

// adminCommands returns the names of the commands and subcommands in the category @admin.
func adminCommands() (ofRedis, own []string) {
	for _, container := range public {
		for _, s := range append([]*eval.Spec{container}, container.Subcommands...) {
			switch {
			case s.ACL()&eval.AdminCategory == 0:
			case strings.HasPrefix(container.Name, "quord."):
				own = append(own, s.FullName())
			default:
				ofRedis = append(ofRedis, s.FullName())
			}
		}
	}
	return ofRedis, own
}

const backupCommand = "quord.backup"

// Confine returns the rights that a user has under format.ConfinedUsers. They are those of ConfineAsInRedis, without QUORD.BACKUP in the
// selectors that cannot read all keys.
func Confine(u *acl.User) (*acl.User, error) {
	u, err := ConfineAsInRedis(u)
	if err != nil {
		return nil, err
	}
	return u.WithInSelectors(func(s *acl.Selector) []string {
		if s.ReadsAllKeys() || !s.AllowsSome(backupCommand) {
			return nil
		}
		return []string{"-" + backupCommand}
	})
}

// RulesToKeep returns the rules of ACL SETUSER that give a user the commands back that it lacks as confined, the result of Confine.
func RulesToKeep(u, confined *acl.User) (rules []string) {
	_, own := adminCommands()
	for i, s := range u.Selectors {
		var names []string
		for _, name := range own {
			switch {
			case slices.ContainsFunc(confined.Selectors, func(c acl.Selector) bool { return c.Allows(name) }):
			case name == backupCommand && !s.ReadsAllKeys() && s.AllowsSome(name):
				wanted := allowing(&s, name)
				if !slices.ContainsFunc(confined.Selectors, func(c acl.Selector) bool { return allowing(&c, name) == wanted }) {
					rules = append(rules, "(%R~* "+wanted+")") // in a selector of its own, the pattern opens no key to other commands
				}
			case s.Allows(name):
				names = append(names, "+"+name)
			}
		}
		if i > 0 && len(names) > 0 { // no rule changes an existing selector
			scope := strings.Fields(s.Keys() + " " + s.Channels() + " " + s.Databases())
			names = []string{"(" + strings.Join(append(scope, names...), " ") + ")"}
		}
		rules = append(rules, names...)
	}
	return rules
}

// allowing returns the rules that allow a command with the same first arguments as a selector does.
func allowing(s *acl.Selector, name string) string {
	if s.Allows(name) {
		return "+" + name
	}
	return strings.Join(slices.DeleteFunc(strings.Fields(s.Commands()), func(rule string) bool { return !strings.HasPrefix(rule, "+"+name+"|") }), " ")
}

// ConfineAsInRedis returns a user whose rules were written for Redis. A selector that denies an administrative command of Redis then also
// denies those of Quord, except the ones that it allows by name. Otherwise a user with +@all -acl could widen its rights with QUORD.USERS.
func ConfineAsInRedis(u *acl.User) (*acl.User, error) {
	ofRedis, own := adminCommands()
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
