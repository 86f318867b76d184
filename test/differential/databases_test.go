package differential

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// databaseDialogue is like dialogue. A NUL byte is a comma.
var databaseDialogue = []string{
	"acl log reset", "acl setuser u on nopass ~* &* +@all db=3\x001\x003", "acl getuser u", "acl setuser u db=", "acl setuser u db=x", "acl setuser u db=-1",
	"acl setuser u db=1\x00", "acl setuser u db=2147483648", "acl setuser u DB=16\x00+1", "acl getuser u", "acl setuser u resetdbs", "acl getuser u",
	"acl setuser u alldbs", "acl getuser u", "acl setuser u db=1 reset", "acl getuser u",
	"acl,setuser,u,on,nopass,~a,db=1,+set,(db=0 +set ~b),(+get ~c)", "acl getuser u",
	"acl dryrun u set a v", "acl dryrun u set b v", "acl dryrun u get c", "acl dryrun u del a", "acl dryrun u select 2",
	"acl setuser u reset on nopass ~* &* +@all db=1\x003", "acl dryrun u GET k", "acl dryrun u select 2", "acl dryrun u select x",
	"acl dryrun u swapdb 1 2", "acl dryrun u flushall",
	"auth u x", "get k", "ping", "dbsize", "keys *", "flushdb", "publish a b", "eval,return 1,0", "watch k", "select 2", "select 99", "swapdb 1 3", "swapdb 1 x",
	"multi", "get k", "exec", "multi", "select 1", "set k v", "select 3", "get k", "exec", "multi", "select 2", "exec", "multi", "select 1", "discard",
	"select 1", "get k", "move k 2", "copy k c db 2", "copy k c db 3", "move k 3", "move k x", "flushall", "select 3", "get k", "flushdb",
	"eval,return redis.pcall('select'\x002),0", "eval,return redis.pcall('flushall'),0", "eval,redis.call('select'\x001) return redis.call('get'\x00'k'),0",
	"eval,return redis.acl_check_cmd('select'\x00'0'),0", "acl log 3",
	"acl setuser u db=1", "get k", "select 1", "get k", "auth default x", "select 0",
}

// A user who is confined to some databases gets the decisions and the errors of Valkey.
func compareDatabaseRules(t *testing.T, valkey *Redis, addr string) {
	node := dialNode(t, addr)
	compareLines(t, valkey, node, databaseDialogue, asValkey)
	for _, server := range []*Redis{valkey, node} {
		must(t, server, "ACL SETUSER u reset on nopass ~* &* +@all db=1")
	}
	refused := 0
	for _, container := range command.List() {
		for _, s := range append([]*eval.Spec{container}, container.Subcommands...) {
			try := append([]string{"ACL", "DRYRUN", "u"}, strings.Split(s.FullName(), "|")...)
			for len(try)-3 < max(s.Arity, -s.Arity) {
				try = append(try, "1")
			}
			want, got := string(do(t, valkey, try...)), string(do(t, node, try...))
			switch {
			case strings.Contains(want, "not found"):
				want = got
				if s.First > 0 && !strings.Contains(got, "access database") {
					t.Errorf("%s uses a key of a forbidden database: %q", s.FullName(), got)
				}
			case s.Name == "sync": // the file has all databases
				fallthrough
			case s.Name == "move", s.Name == "copy": // Valkey looks only at the other database, so a user could take keys out of a forbidden one
				want = string(do(t, node, "ECHO", "User u has no permissions to access database "+s.Name))
			}
			if want != got {
				t.Errorf("%q\nvalkey: %q\nquord:  %q", try, want, got)
			}
			if got[0] == '$' {
				refused++
			}
		}
	}
	if refused < 150 {
		t.Errorf("only %d commands are refused", refused)
	}
	must(t, node, "ACL DELUSER u")
}
