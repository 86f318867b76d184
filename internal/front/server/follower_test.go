package server

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
)

// `quord standby follow` finds a stalled tool by that name. Programs, and the tools that a promotion stops, must not get it.
func TestEarlierToolsWithoutAnAttemptGetAName(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	s.dial().want(`"OK"`, strings.Fields("ACL SETUSER plain on >secret ~* +@all -@admin")...)
	const named = `"` + role.EarlierToolName + `"`
	for commands, want := range map[string]string{
		"SADD quord:imported:x 0:a":                     named,
		"SISMEMBER quord:imported:x 0:a":                named,
		"QUORD.ATTEMPT BEGIN restore":                   named,
		"QUORD.ATTEMPT BEGIN mine":                      "(nil)",
		"SADD s 0:a":                                    "(nil)",
		"QUORD.FOLLOW;SADD quord:imported:x 0:a":        "(nil)",
		"QUORD.FOLLOW;QUORD.ATTEMPT BEGIN restore":      "(nil)",
		"CLIENT SETNAME mine;SADD quord:imported:x 0:a": `"mine"`,
	} {
		t.Run(commands, func(*testing.T) {
			c := s.dial()
			c.want(`"OK"`, "AUTH", "plain", "secret")
			for command := range strings.SplitSeq(commands, ";") {
				c.wantPrefix("", strings.Fields(command)...)
			}
			c.want(want, "CLIENT", "GETNAME")
		})
	}
	restore := s.dial()
	restore.wantPrefix("", "QUORD.BACKUP", "RECORD", "RESTORE", "{}")
	restore.want(named, "CLIENT", "GETNAME")
}

// The commands are those with which the followers of formats 1 to 4 begin to store or delete keys if they have no attempt. Unless one of them
// is refused, the follower undoes the writes after a promotion. Other clients must not notice that.
func TestAPromotedClusterRefusesEarlierToolsWithoutAnAttempt(t *testing.T) {
	n := newFakeNode(t, 1)
	s := newTestServer(t, Config{}, n)
	const imported, restored = "quord:imported:127.0.0.1:6379", "quord:imported:archive:2a60e95b"
	const refused = "-" + role.ErrEarlierTool + "\r\n"
	c := s.dial()
	c.want(`"OK"`, strings.Fields("ACL SETUSER plain on >secret ~* +@all -@admin")...)
	c.raw("AUTH plain secret\r\nSADD "+imported+" 0:a\r\nSADD "+restored+" 0:a\r\n", "+OK\r\n:1\r\n:1\r\n")
	c.wantPrefix("(error) NOPERM", "QUORD.ATTEMPT", "BEGIN", "import 127.0.0.1:6379/-1 into -1")

	// The node has not heard of the promotion yet, and its tablets take writes.
	if err := n.SetParameters(t.Context(), map[string]string{admin.RoleParameter: "1"}); err != nil {
		t.Fatal(err)
	}
	c.wantPrefix("(error) READONLY", "SADD", imported, "0:b")
	c.wantPrefix("(error) READONLY", "SISMEMBER", restored, "0:b")

	if err := n.SetParameters(t.Context(), map[string]string{admin.RoleParameter: "2"}); err != nil {
		t.Fatal(err)
	}
	for _, set := range []string{imported, restored} {
		c.raw("SADD "+set+" 0:b\r\nPERSIST "+set+"\r\nPEXPIRE "+set+" 2592000000\r\n", refused+refused+refused)
		c.raw("SISMEMBER "+set+" 0:b\r\nSISMEMBER "+set+" 0:a\r\nSCARD "+set+"\r\n", refused+refused+":1\r\n")
	}
	c.wantPrefix("(error) READONLY", "QUORD.ATTEMPT", "BEGIN", "import 127.0.0.1:6379/-1 into -1")
	c.wantPrefix("(error) READONLY", "QUORD.ATTEMPT", "BEGIN", "import archive:2a60e95b into -1")
	c.wantPrefix("(error) READONLY", "QUORD.ATTEMPT", "BEGIN", "import host:/keys.jsonl:120 into -1")
	c.wantPrefix("(error) READONLY", "QUORD.ATTEMPT", "BEGIN", "restore")
	s.dial().raw("QUORD.BACKUP RECORD RESTORE {}\r\n", refused)

	// A program, and a deliberate import of the present release.
	c.raw("SADD s 0:a\r\nSISMEMBER s 0:a\r\nDEL "+restored+"\r\n", ":1\r\n:1\r\n:1\r\n")
	c.wantPrefix("(error) NOPERM", "QUORD.ATTEMPT", "BEGIN", "my job")
	c.raw("MULTI\r\nSADD "+restored+" 0:b\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")
	c.wantPrefix("(error) READONLY", "QUORD.FOLLOW", "0")
	c.wantPrefix("(error) ERR syntax", "QUORD.FOLLOW", "-1")
	c.raw("QUORD.FOLLOW\r\nSADD "+imported+" 0:b\r\nSISMEMBER "+imported+" 0:a\r\n", ":2\r\n:1\r\n:1\r\n")
	c.wantPrefix("(error) NOPERM", "QUORD.ATTEMPT", "BEGIN", "import 127.0.0.1:6379/-1 into -1")
}
