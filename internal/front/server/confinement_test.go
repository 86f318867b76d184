package server

import (
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// A user from a file of Redis can neither widen its rights nor read other keys with the commands of Quord.
func TestUsersOfRedisAreConfined(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	admin := s.dial()
	admin.wantPrefix(`["stored"`, "QUORD.USERS", "LOAD", "user app on nopass ~app:* +@all -acl -config -sync")
	app := s.as("app")
	app.want(`"OK"`, "SET", "app:1", "v")
	for want, args := range map[string][]string{
		"needs the rule +quord.users": {"QUORD.USERS", "LOAD", "user app on nopass ~* +@all"},
		"+quord.backup and %R~*":      {"QUORD.BACKUP", "CUT", "1"},
	} {
		if got := app.do(args...); !strings.HasPrefix(got, "(error) NOPERM") || !strings.Contains(got, want) {
			t.Errorf("%q: %s", args, got)
		}
	}
	app.want("(error) NOPERM User app has no permissions to run the 'acl|list' command", "ACL", "LIST")
	if got := admin.do("ACL", "LIST"); strings.Contains(got, "quord.") {
		t.Errorf("the rules are not shown as they were written: %s", got)
	}
}

// Before the raise, the status names the users who will lose a command. A user with the advised rules loses nothing.
func TestTheStatusTellsHowAUserKeepsItsCommands(t *testing.T) {
	tried := [][]string{{"QUORD.BACKUP", "CUT", "1"}, {"QUORD.BACKUP", "ARCHIVED", "null"}, {"QUORD.USERS", "DUMP"}, {"QUORD.TOKEN", "LIST"}, {"QUORD.RING"}, {"GET", "other"}}
	for rules, loses := range map[string]bool{
		"~app:* +@all -acl -config -sync":            true,
		"~* +@all -config":                           true,
		"~app:* +@all":                               true,
		"~* db=0 +quord.backup":                      true,
		"+quord.backup|cut":                          true,
		"+get (~app:* +@all -debug)":                 true,
		"~* +@all":                                   false,
		"~* +@all -@dangerous":                       false,
		"~* +quord.token":                            false,
		"%R~* +quord.backup +quord.users|dump":       false,
		"~* +@read +info +quord.status +quord.ring ": false,
	} {
		node := newFakeNode(t, 1)
		node.format = format.ConfinedUsers.Since - 1
		s := newTestServer(t, Config{}, node)
		admin := s.dial()
		allowed := func(user string) (replies string) {
			for _, args := range tried {
				replies += admin.do(append([]string{"ACL", "DRYRUN", user}, args...)...)[:3]
			}
			return replies
		}
		admin.set("kept", "on "+rules)
		admin.set("left", "on "+rules)
		before := allowed("kept")
		advice := regexp.MustCompile(`run: ACL SETUSER kept ([^"]*)`).FindStringSubmatch(admin.do("QUORD.STATUS"))
		if (advice != nil) != loses {
			t.Fatalf("%s: the status advises %q", rules, advice)
		}
		if loses {
			admin.set("kept", strings.ReplaceAll(advice[1], "'", ""))
		}
		if status := admin.do("QUORD.STATUS"); strings.Contains(status, "user kept") {
			t.Errorf("%s: the warning stays: %s", rules, status)
		}
		node.raised.Store(true)
		s.AdoptUsers(node.users.stored, node.Format())
		if kept, left := allowed("kept"), allowed("left"); kept != before || (left != before) != loses {
			t.Errorf("%s: before the raise %s, with the advice %s, without it %s", rules, before, kept, left)
		}
		if status := admin.do("QUORD.STATUS"); strings.Contains(status, "SETUSER") {
			t.Errorf("%s: a warning after the raise: %s", rules, status)
		}
	}
}
