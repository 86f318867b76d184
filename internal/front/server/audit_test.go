package server

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// auditDisk holds an audit log.
type auditDisk struct {
	mu   sync.Mutex
	text bytes.Buffer
	full bool
}

func (d *auditDisk) Write(b []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.full {
		return 0, errors.New("no space left")
	}
	return d.text.Write(b)
}

// events returns the events about clients, without their addresses.
func (d *auditDisk) events(t *testing.T) (all string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for text := range bytes.Lines(d.text.Bytes()) {
		var l audit.Line
		if err := json.Unmarshal(text, &l); err != nil {
			t.Fatal(err)
		}
		if l.Address != "" {
			all += fmt.Sprintf("%s %s %d %s %q %s\n", l.Kind, l.User, l.Database, l.Command, append(l.Args, l.Keys...), l.Outcome)
		}
	}
	return all
}

// withAudit returns a server whose audit log has the writes of the user u.
func withAudit(t *testing.T, node *fakeNode) (*testServer, *auditDisk) {
	d := &auditDisk{}
	log, err := audit.Open(audit.Config{
		Stream: d, HeadFile: filepath.Join(t.TempDir(), "head"), Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)),
		Log: slog.New(slog.DiscardHandler), Ticks: make(chan time.Time),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close(context.Background()) }) // a test may leave the disk full
	return newTestServer(t, Config{Audit: log, AuditWrites: []string{"u"}}, node), d
}

// pipeline sends commands at once, and returns their replies.
func (c *client) pipeline(lines ...string) (replies []string) {
	var all []byte
	for _, line := range lines {
		all = resp.AppendCommand(all, strings.Fields(line)...)
	}
	c.send(all)
	for range lines {
		replies = append(replies, c.reply())
	}
	return replies
}

func TestTheAuditLogHasWhoDidWhat(t *testing.T) {
	s, d := withAudit(t, newFakeNode(t, 1))
	c := s.dial()
	for _, lines := range [][]string{
		{"ACL SETUSER u on >secret ~a* +@all", "ACL SETUSER v secret", "CONFIG GET x", "ACL LIST", "CONFIG SET timeout 0 requirepass secret", "AUTH u secret2"},
		{"SET a0 secret", "AUTH u secret", "SET a1 secret", "GET a1", "SELECT 2", "MSET a2 secret a3 secret", "INCR a2", "AUTH default secret", "SET a4 secret"},
		{"AUTH u secret", "GET b", "GET b"},
		{"EVAL redis.call('flushdb')return{err=ARGV[1]} 1 a5 secret"},
		{"MULTI", "DEL a6", "SELECT 3", "FLUSHDB ASYNC", "GET a6", "EXEC"},
		{"WATCH a7", "SET a7 1", "MULTI", "SET a7 2", "EXEC"},
		{"RESET", "GET a", "AUTH secret"},
		{"QUORD.TOKEN REVOKE a-long-secret", "CONFIG SET requirepass timeout secret", "SWAPDB 0 1", "QUORD.WRITER p ALLOW w"},
		{"SLOWLOG RESET"},
	} {
		c.pipeline(lines...)
	}
	const want = `admin default 0 acl|setuser ["u" "on" ">(redacted)" "~a*" "+@all"] BEGUN
admin default 0 acl|setuser ["u" "on" ">(redacted)" "~a*" "+@all"] OK
admin default 0 acl|setuser ["v" "(redacted)"] BEGUN
admin default 0 acl|setuser ["v" "(redacted)"] ERR
admin default 0 config|set ["timeout" "0" "requirepass" "(redacted)"] BEGUN
admin default 0 config|set ["timeout" "0" "requirepass" "(redacted)"] OK
login u 0 auth [] WRONGPASS
login u 0 auth [] OK
write u 0 set ["a1"] OK
write u 2 mset ["a2" "a3"] OK
write u 2 incr ["a2"] ERR
login default 0 auth [] OK
login u 0 auth [] OK
refusal u 0 get ["b"] NOPERM
admin u 2 flushdb [] OK
write u 2 eval ["a5"] ERR
admin u 3 flushdb ["ASYNC"] BEGUN
write u 2 del ["a6"] OK
admin u 3 flushdb ["ASYNC"] OK
write u 3 set ["a7"] OK
write u 3 set ["a7"] EXECABORT
refusal  0 get [] NOAUTH
login default 0 auth [] OK
admin default 0 quord.token ["REVOKE" "(redacted)"] BEGUN
admin default 0 quord.token ["REVOKE" "(redacted)"] ERR
admin default 0 config|set ["requirepass" "(redacted)" "(redacted)"] BEGUN
admin default 0 config|set ["requirepass" "(redacted)" "(redacted)"] ERR
admin default 0 swapdb ["0" "1"] BEGUN
admin default 0 swapdb ["0" "1"] OK
admin default 0 quord.writer ["p" "ALLOW" "w"] BEGUN
admin default 0 quord.writer ["p" "ALLOW" "w"] ERR
admin default 0 slowlog|reset [] BEGUN
`
	if got := d.events(t); !strings.HasPrefix(got, want) || strings.Contains(got, "secret") {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// The command of a restore must not be a way to allow a writer unnoticed.
func TestEachChangeOfAWriterIsRecorded(t *testing.T) {
	s, d := withAudit(t, newFakeNode(t, 1))
	c, writer := s.dial(), ledger.Writer{0xab}
	for _, kind := range []ledger.Kind{ledger.Allow, ledger.Version, ledger.Revoke} {
		c.do("QUORD.LEAF", "p", string((&ledger.Leaf{Kind: kind, Writer: writer}).Encode()), "secret")
	}
	c.do("QUORD.WRITER", "p", "ALLOW", string(writer[:]))
	var got, want string
	for line := range strings.Lines(d.events(t)) {
		if strings.HasSuffix(line, "BEGUN\n") {
			got += line
		}
	}
	for _, words := range []string{`leaf ["p" "ALLOW"`, `leaf ["p" "REVOKE"`, `writer ["p" "ALLOW"`} {
		want += fmt.Sprintf("admin default 0 quord.%s \"%x\"] BEGUN\n", words, writer)
	}
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestAnAdministrativeCommandNeedsItsLine(t *testing.T) {
	s, d := withAudit(t, newFakeNode(t, 1))
	c := s.dial()
	c.want(`"OK"`, "SET", "k", "v")
	d.mu.Lock()
	d.full = true
	d.mu.Unlock()
	replies := c.pipeline("FLUSHALL", "MULTI", "FLUSHDB", "EXEC", "ACL SETUSER u", "GET k", "ACL USERS")
	const refused = "(error) ERR the command was not executed, because the audit log of this node cannot be written: no space left"
	if want := []string{refused, `"OK"`, `"QUEUED"`, refused, refused, `"v"`, `["default"]`}; fmt.Sprint(replies) != fmt.Sprint(want) {
		t.Errorf("a command has run without its line in the audit log:\n%q\nwant %q", replies, want)
	}
}

func TestAWriteWithoutAReplyIsUncertain(t *testing.T) {
	node := newFakeNode(t, 1)
	node.fail = func(*request.Request) *request.Failure {
		return &request.Failure{Outcome: request.Unknown, Message: "lost"}
	}
	s, d := withAudit(t, node)
	s.dial().pipeline("ACL SETUSER u on nopass ~* +@all", "AUTH u x", "SET k v", "SLOWLOG RESET")
	if got := d.events(t); !strings.Contains(got, `write u 0 set ["k"] UNCERTAIN`) {
		t.Error(got)
	}
}

// A client must not hide a write by leaving before its reply.
func TestTheWritesOfAClientThatHasGoneAreRecorded(t *testing.T) {
	node := newFakeNode(t, 1)
	s, d := withAudit(t, node)
	admin := s.dial()
	admin.set("u", "on nopass ~* +@all")
	u := s.as("u")
	u.do("HSET", "large", "f", strings.Repeat("x", 2*chunk))
	node.mu.Lock()
	node.onRead = func(*request.Request) { s.sessionOf(2).disconnect() }
	node.mu.Unlock()
	u.send(resp.AppendCommand(resp.AppendCommand(nil, "HGET", "large", "f"), "SET", "hidden", "v"))
	waitFor(t, func() bool { return strings.Contains(d.events(t), `write u 0 set ["hidden"] UNCERTAIN`) })
}

// A misspelt name would put a secret into the log, or leave a command out.
func TestTheListsOfTheAuditLogNameCommands(t *testing.T) {
	for _, names := range []map[string]bool{alsoAdministrative, unrecorded, withoutSecrets} {
		for name := range names {
			if command.Resolve(bytes.Split([]byte(name), []byte("|"))) == nil {
				t.Errorf("%s is no command", name)
			}
		}
	}
}

// A reader of the feed sees all values, also deleted ones. Its calls with a cursor would flood the log.
func TestTheBeginningOfAFeedIsRecorded(t *testing.T) {
	s, d := withAudit(t, newFakeNode(t, 1))
	s.dial().pipeline("QUORD.CHANGES cursor BLOCK", "QUORD.CHANGES $ BLOCK")
	if got, want := d.events(t), `admin default 0 quord.changes ["$" "BLOCK"] BEGUN`; !strings.HasPrefix(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// `quord backup --follow` dumps the users every second. That must not fill the log, which still shows each recipient of a dump.
func TestTheSameDumpOfUsersIsRecordedOnce(t *testing.T) {
	s, d := withAudit(t, newFakeNode(t, 1))
	c := s.dial()
	for i, step := range []string{"PING", "ACL SETUSER a on nopass +@all", "AUTH a any"} {
		replies := c.pipeline(step, "QUORD.USERS DUMP", "QUORD.USERS DUMP", "QUORD.USERS DUMP")
		if got := strings.Count(d.events(t), `quord.users ["DUMP"] BEGUN`); got != i+1 || replies[1] != replies[3] {
			t.Errorf("after %s: %d dumps are recorded, with the replies %q:\n%s", step, got, replies, d.events(t))
		}
	}
}
