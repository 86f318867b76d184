package server

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/resp"
)

// fakeUsers is the part of a fakeNode that stores users.
type fakeUsers struct {
	mu     sync.Mutex
	stored acl.Users
	adopt  func(acl.Users)
	// meanwhile, if set, is applied before the next change, as if another node had sent it.
	meanwhile *acl.Change
}

func (n *fakeNode) ChangeUsers(_ context.Context, c acl.Change) (err error) {
	u := &n.users
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.meanwhile != nil {
		u.stored, _ = u.stored.Changed(*u.meanwhile, u.stored.Revision+1)
		u.meanwhile = nil
	}
	u.stored, err = u.stored.Changed(c, u.stored.Revision+1)
	u.adopt(u.stored)
	return err
}

const (
	noKey     = "(error) NOPERM No permissions to access a key"
	noChannel = "(error) NOPERM No permissions to access a channel"
)

// set applies rules to a user.
func (c *client) set(user, rules string) {
	c.t.Helper()
	c.want(`"OK"`, append([]string{"ACL", "SETUSER", user}, strings.Fields(rules)...)...)
}

// as returns a connection of a user without a password.
func (s *testServer) as(user string) *client {
	s.t.Helper()
	c := s.dial()
	c.want(`"OK"`, "AUTH", user, "")
	return c
}

// withUser returns a server with the user u, a connection with all rights, and one of u.
func withUser(t *testing.T, tablets int, rules string) (s *testServer, admin, u *client) {
	s = newTestServer(t, Config{}, newFakeNode(t, tablets))
	admin = s.dial()
	admin.set("u", "on nopass "+rules)
	return s, admin, s.as("u")
}

func TestExecChecksTheRightsAgain(t *testing.T) {
	_, admin, u := withUser(t, 1, "~* +@all")
	u.want(`"OK"`, "MULTI")
	for _, queued := range [][]string{{"SET", "a", "1"}, {"SET", "b", "1"}, {"EVAL", "return redis.pcall('set', 'b', 2)", "0"}} {
		u.want(`"QUEUED"`, queued...)
	}
	admin.set("u", "resetkeys ~a")
	reply := u.do("EXEC")
	if got := admin.do("MGET", "a", "b"); got != `["1" (nil)]` || !strings.Contains(reply, "NOPERM ACLs rules changed") {
		t.Errorf("EXEC has used the rights from before the change: it answers %s, and a and b are %s", reply, got)
	}
}

func TestAScriptCarriesItsRightsToEveryTablet(t *testing.T) {
	_, admin, u := withUser(t, 16, "~a* &news +@all -del")
	const script = "return redis.call(ARGV[1], ARGV[2], 'v')"
	admin.want(`"lib"`, "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function(_, a) return redis.call(a[1], a[2], 'v') end)")
	for range 4 { // the plan sends the text at first, and later its SHA1
		u.want(`"OK"`, "EVAL", script, "1", "a1", "set", "a1")
		u.wantPrefix("(error) ERR ACL failure in script: No permissions to access a key", "EVAL", script, "1", "a1", "set", "b{a1}")
	}
	digest := strings.Trim(admin.do("SCRIPT", "LOAD", script), `"`)
	for _, how := range [][]string{{"EVALSHA", digest, "0"}, {"FCALL", "f", "0"}, {"EVAL", script, "0"}} {
		for _, key := range []string{"a2", "a3", "a4", "a5"} { // their tablets lack the text
			u.want(`"OK"`, append(how, "set", key)...)
			u.wantPrefix("(error) ERR ACL failure in script: No permissions to access a key", append(how, "set", "b{"+key+"}")...)
		}
		u.wantPrefix("(error) ERR ACL failure in script: User u has no permissions to run the 'del' command", append(how, "del", "a2")...)
		u.wantPrefix("(error) ERR ACL failure in script: No permissions to access a channel", append(how, "publish", "other")...)
	}
	u.want("[(integer) 1 (nil)]", "EVAL_RO", "return {redis.acl_check_cmd('get', 'a'), redis.acl_check_cmd('get', 'b')}", "0")
	admin.want("[]", "KEYS", "b*")
	if log := admin.do("ACL", "LOG", "1"); !strings.Contains(log, `"reason" "channel" "context" "lua" "object" "other" "username" "u"`) {
		t.Errorf("ACL LOG: %s", log)
	}
}

func TestABlockedCommandIsCheckedBeforeItTakesAnElement(t *testing.T) {
	s, admin, u := withUser(t, 1, "~* +@all")
	u.send(resp.AppendCommand(nil, "BLPOP", "jobs", "0"))
	waitFor(t, func() bool { return s.blocked.Load() == 1 })
	admin.set("u", "resetkeys")
	admin.want("(integer) 1", "RPUSH", "jobs", "j")
	if got := u.reply(); got != noKey {
		t.Errorf("the blocked client has kept its rights: it gets %s", got)
	}
	admin.want(`"j"`, "LPOP", "jobs")
}

func TestAPausedCommandIsCheckedAgain(t *testing.T) {
	s, admin, u := withUser(t, 1, "~* +@all")
	v := s.as("u")
	v.want(`"OK"`, "MULTI")
	v.want(`"QUEUED"`, "SET", "k", "v")
	admin.want(`"OK"`, "CLIENT", "PAUSE", "100000", "WRITE")
	u.send(resp.AppendCommand(nil, "SET", "k", "v"))
	v.send(resp.AppendCommand(nil, "EXEC"))
	admin.set("u", "resetkeys")
	admin.want(`"OK"`, "CLIENT", "UNPAUSE")
	if set, exec := u.reply(), v.reply(); set != noKey || !strings.Contains(exec, "NOPERM") {
		t.Errorf("SET answers %s, EXEC %s", set, exec)
	}
	admin.want("(nil)", "GET", "k")
}

// A grant that was computed from an outdated copy would undo the revocation.
func TestSetUserIsRepeatedAfterAConcurrentChange(t *testing.T) {
	s, admin, u := withUser(t, 1, "~* +get")
	s.node.users.meanwhile = &acl.Change{Users: []acl.Stored{{Name: []byte("u"), Text: []byte("on nopass ~*"), Revision: 1}}}
	admin.set("u", "+set")
	u.want(`"OK"`, "SET", "k", "v")
	if got := u.do("GET", "k"); !strings.Contains(got, "NOPERM") {
		t.Errorf("SETUSER has undone a revocation: GET answers %s", got)
	}
}

func TestConnectionsEndWithTheirUserOrChannel(t *testing.T) {
	s, admin, idle := withUser(t, 1, "&a &b* +@all")
	keeps, loses, losesPattern := s.as("u"), s.as("u"), s.as("u")
	keeps.do("SUBSCRIBE", "a", "a")
	keeps.reply()
	loses.do("SSUBSCRIBE", "bc")
	losesPattern.do("PSUBSCRIBE", "b*")
	idle.want(noChannel, "PSUBSCRIBE", "bc*")
	admin.set("u", "resetchannels &a &b")
	loses.closed()
	losesPattern.closed()
	admin.want("(integer) 1", "PUBLISH", "a", "m")
	admin.set("u", "off") // as in Redis, connections stay
	s.dial().want("(error) "+errWrongPass, "AUTH", "u", "")
	admin.want("(integer) 2", "CLIENT", "KILL", "USER", "u")

	admin.set("u", "on")
	self, other := s.as("u"), s.as("u")
	self.want("(integer) 1", "ACL", "DELUSER", "u", "nobody")
	self.closed()
	other.closed()

	admin.set("u", "on nopass +@all")
	before := s.as("u")
	again := s.node.users.stored.Of("u") // the node sees the deletion and a new user of this name in one step
	again.Created, again.Revision = 100, 100
	s.AdoptUsers(acl.Users{Revision: 100, List: []acl.Stored{again}}, format.Newest)
	before.closed()
}

func TestTheDefaultUserHasOnePasswordForAllNodes(t *testing.T) {
	s := newTestServer(t, Config{Password: "own"}, newFakeNode(t, 1))
	other := newTestServer(t, Config{Password: "of the other"}, newFakeNode(t, 1))
	logsIn := func(s *testServer, password string) bool { return s.dial().do("AUTH", password) == `"OK"` }
	admin := s.dial()
	admin.want(`"OK"`, "AUTH", "own")
	admin.want(`""`, "QUORD.USERS", "DUMP")
	admin.set("default", "-flushall")
	other.AdoptUsers(s.node.users.stored, format.Newest)
	other.dial().wantPrefix("(error) NOAUTH", "PING")
	if !logsIn(other, "of the other") {
		t.Error("a rule about commands has changed the password of another node")
	}
	admin.wantPrefix("(error) ERR this node was started with --password", "ACL", "SETUSER", "default", "nopass")
	admin.set("default", ">second")
	other.AdoptUsers(s.node.users.stored, format.Newest)
	if !logsIn(other, "own") || !logsIn(other, "second") || logsIn(other, "of the other") {
		t.Error("SETUSER has not added its password to the present one, for all nodes")
	}
	admin.want(`"OK"`, "CONFIG", "SET", "requirepass", "third")
	if !logsIn(s, "third") || logsIn(s, "second") {
		t.Error("CONFIG SET has not replaced the passwords of SETUSER")
	}
}

func TestAPasswordOfFormat1StaysWithTheDefaultUser(t *testing.T) {
	node := newFakeNode(t, 1)
	node.format = format.Oldest
	old := newTestServer(t, Config{}, node).dial()
	old.want(`"OK"`, "CONFIG", "SET", "requirepass", "early")
	old.wantPrefix("(error) ERR a change of users needs format 2", "ACL", "SETUSER", "u")

	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	admin := s.dial()
	admin.want(`"PONG"`, "PING")
	s.Configure(node.parameters)
	admin.set("default", "-flushall")
	s.dial().wantPrefix("(error) NOAUTH", "PING")
	s.dial().want(`"OK"`, "AUTH", "early")
	admin.want(`"OK"`, "CONFIG", "SET", "requirepass", "")
	s.Configure(node.parameters)
	s.dial().want(`"PONG"`, "PING")
}

func TestRescueIgnoresTheUsers(t *testing.T) {
	s := newTestServer(t, Config{Rescue: true, Password: "lost"}, newFakeNode(t, 1))
	c := s.dial()
	c.set("default", "reset")
	c.want(`"OK"`, "AUTH", "wrong")
	c.want(`"RESET"`, "RESET")
	c.want(`"OK"`, "SET", "k", "v")
}

func TestLoadStoresAllUsersOrNone(t *testing.T) {
	s, admin, u := withUser(t, 1, "+ping")
	admin.want(`(error) ERR line 2: word 3 is no rule`, "QUORD.USERS", "LOAD", "user a on\nuser b secret")
	const file = "user a on >secret ~a* +@all -debug -shutdown\n"
	admin.want(`["stored" ["a"] "deleted" ["u"]]`, "QUORD.USERS", "LOAD", file, "REPLACE", "DRYRUN")
	admin.want(`["default" "u"]`, "ACL", "USERS")
	admin.want(`["stored" ["a"] "deleted" ["u"]]`, "QUORD.USERS", "LOAD", file, "REPLACE")
	u.closed()
	s.dial().want(`"OK"`, "AUTH", "a", "secret")
}

func TestNoSecretReachesMonitorOrSlowlog(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c, monitor := s.dial(), s.dial()
	c.want(`"OK"`, "CONFIG", "SET", "slowlog-log-slower-than", "0")
	monitor.want(`"OK"`, "MONITOR")
	seen := ""
	for _, line := range []string{
		"ACL SETUSER u on >secret +@all", "ACL SETUSR u >secret", "ACL SETUSER u <secret2", "ACL DRYRUN u AUTH secret", "AUTH u secret2",
		"MULTI", "ACL SETUSER u >secret3", "EXEC", "MULTI", "AUTH u secret", "EXEC", "ACL LIST", "ACL LOG", "ECHO end", "SLOWLOG GET -1",
	} {
		seen += c.do(strings.Fields(line)...)
	}
	for line := ""; !strings.Contains(line, "end"); seen += line {
		line = monitor.reply()
	}
	if at := strings.Index(seen, "secret"); at >= 0 {
		t.Errorf("a password is shown: %s", seen[max(at-100, 0):at+6])
	}
}

func TestOptionsThatReadAnyKeyNeedAllKeys(t *testing.T) {
	_, admin, u := withUser(t, 1, "~a* +@all")
	u.want("(error) ERR BY option of SORT denied due to insufficient ACL permissions.", "SORT", "a", "BY", "a*")
	u.want("(error) ERR GET option of SORT denied due to insufficient ACL permissions.", "SORT_RO", "a", "GET", "a*")
	u.want("[]", "SORT", "a", "BY", "nosort", "GET", "#")
	u.wantPrefix("(error) NOPERM User u has no permissions to read all keys", "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a")
	admin.set("u", "%R~*")
	u.want("[]", "SORT", "a", "BY", "b*")
	u.want(`"OK"`, "CLIENT", "TRACKING", "ON", "BCAST")
}

// A client learns nothing more about the keys of others once its right to them is gone.
func TestARevokedRightEndsItsFeed(t *testing.T) {
	for _, feed := range []struct{ command, harmless, revoked string }{
		{"CLIENT TRACKING ON BCAST", "resetkeys %R~* -monitor", "resetkeys ~a*"},
		{"MONITOR", "resetkeys ~a*", "-monitor"},
	} {
		s, admin, u := withUser(t, 1, "~* +@all")
		admin.set("narrow", "on nopass +@all ~* "+feed.revoked)
		switching, plain := s.as("u"), s.as("u")
		switching.want(`"OK"`, strings.Fields(feed.command)...)
		switching.send(resp.AppendCommand(nil, "AUTH", "narrow", ""))
		switching.closed()

		plain.want(`"OK"`, "CLIENT", "TRACKING", "ON")
		u.want(`"OK"`, strings.Fields(feed.command)...)
		admin.set("u", feed.harmless)
		u.want(`"OK"`, "AUTH", "u", "")
		admin.set("u", feed.revoked)
		u.closed()
		plain.want(`"PONG"`, "PING")
	}
}

// A node of format 2 cannot parse a rule about databases, so no user may have one before the format is raised.
func TestRulesAboutDatabasesNeedFormat3(t *testing.T) {
	node := newFakeNode(t, 1)
	node.format = format.DatabaseRules.Since - 1
	c := newTestServer(t, Config{}, node).dial()
	c.wantPrefix("(error) ERR a rule about databases needs format 3", "ACL", "SETUSER", "u", "db=1")
	c.wantPrefix("(error) ERR user u: a rule about databases needs format 3", "QUORD.USERS", "LOAD", "user u (resetdbs)")
	c.want(`"OK"`, "ACL", "SETUSER", "u", "alldbs")
}

// The console asks for the rights in the database that it shows.
func TestAVisitorHasTheRightsOfADatabase(t *testing.T) {
	s, _, _ := withUser(t, 1, "~* +@all db=1")
	v := &Visitor{account: s.users.Find("u")}
	for database, allowed := range []bool{false, true, false} {
		if err := v.Check(uint8(database), "TYPE", "k"); (err == nil) != allowed {
			t.Errorf("database %d: %v", database, err)
		}
		if err := v.Check(uint8(database), "INFO"); err != nil {
			t.Errorf("INFO in database %d: %v", database, err)
		}
	}
}
