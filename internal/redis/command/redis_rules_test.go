package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

// Rules that keep a user from administering Redis also keep it from administering Quord, and other rules stay as they are.
func TestConfineAsInRedis(t *testing.T) {
	for _, c := range []struct{ rules, allowed, denied string }{ // without a denied command, nothing may change
		{"+@all -acl -config -flushall -sync -psync", "get k,quord.get k,quord.status", "quord.users load,quord.backup,quord.setting"},
		{"+@all -config|set", "config get", "quord.setting"},
		{"+@all -sync", "", "quord.backup"},
		{"+@all -module|load", "", "quord.users"},
		{"+@dangerous -monitor", "", "quord.changes"},
		{"+get (~* +@all -acl)", "set k v", "quord.users"},
		{"+@all +quord.backup -acl", "quord.backup", "quord.users"},
		{"+@all +quord.users|dump -acl", "quord.users dump", "quord.users load"},
		{"+@all -acl (+@admin)", "quord.users", "quord.leaf k"},
		{"+@all", "quord.users", ""},
		{"+@admin", "quord.users", ""},
		{"+@all -flushall -keys -migrate -cluster|info", "quord.users", ""},
		{"+@all -@dangerous", "get k", ""},
		{"+@read +quord.backup", "quord.backup", ""},
	} {
		before, err := command.RuleTable().Parse("~* " + c.rules)
		if err != nil {
			t.Fatal(err)
		}
		u, err := command.ConfineAsInRedis(before)
		if err != nil {
			t.Fatal(err)
		}
		again, err := command.ConfineAsInRedis(u)
		if err != nil || again.String() != u.String() || (u.String() == before.String()) != (c.denied == "") {
			t.Errorf("%s: got %v, and then %v, %v", c.rules, u, again, err)
		}
		stored := rightsOf(t, u.String())
		for want, lines := range map[bool]string{true: c.allowed, false: c.denied} {
			for _, line := range strings.FieldsFunc(lines, func(r rune) bool { return r == ',' }) {
				var args [][]byte
				for _, word := range strings.Fields(line) {
					args = append(args, []byte(word))
				}
				if got := command.Resolve(args).CheckRights(stored, 0, args).Reason == acl.Allowed; got != want {
					t.Errorf("%s: %s is allowed: %v", c.rules, line, got)
				}
			}
		}
	}
}
