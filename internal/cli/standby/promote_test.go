package standby

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/promotion"
)

// fakeNode notes the commands that it gets. answer returns the reply to one, or "" for OK.
type fakeNode struct {
	answer func(command string) string
	log    strings.Builder // the output of the code under test

	mu       sync.Mutex
	commands string
}

func (n *fakeNode) login() client.Login {
	return client.Login{Addr: "fake", Through: func() net.Conn {
		near, far := net.Pipe()
		go n.serve(far)
		return near
	}}
}

func (n *fakeNode) serve(conn net.Conn) {
	defer conn.Close()
	for commands := resp.NewReplyReader(conn, 1<<20); ; {
		command, err := commands.Read()
		if err != nil {
			return
		}
		var words []string
		for _, word := range command.Elems {
			words = append(words, string(word.Text))
		}
		text := strings.Join(words, " ")
		n.mu.Lock()
		n.commands += text + "\n"
		reply := n.answer(text)
		n.mu.Unlock()
		switch text {
		case "QUORD.RING":
			reply = "%1 +cluster +spare"
		case "CONFIG GET maxmemory maxmemory-policy":
			reply = "%1 +maxmemory +0"
		case "QUORD.KEYSPACE LIST":
			reply = "%0"
		}
		switch {
		case reply == "":
			reply = "+OK"
		case reply[0] == '%' || reply[0] == '*': // a space separates the elements
			reply = strings.ReplaceAll(reply, " ", "\r\n")
		}
		if _, err := io.WriteString(conn, reply+"\r\n"); err != nil {
			return
		}
	}
}

func (n *fakeNode) got(text string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Contains(n.commands, text)
}

func (n *fakeNode) progress() backup.Progress {
	return backup.Progress{Log: &n.log, Show: func(string) {}}
}

func (n *fakeNode) connect(t *testing.T) *target.Quord {
	t.Helper()
	c, err := target.Connect(t.Context(), n.login())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// answers returns a node with fixed replies to the commands that begin with some words.
func answers(replies map[string]string) *fakeNode {
	return &fakeNode{answer: func(command string) string {
		for prefix, reply := range replies {
			if strings.HasPrefix(command, prefix) {
				return reply
			}
		}
		return ""
	}}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want %q", err, text)
	}
}

// A follower whose user has lost its rights at the promotion would undo the writes of programs. Other jobs go on without an attempt.
func TestAFollowerDoesNothingWithoutAnAttempt(t *testing.T) {
	for _, refusal := range []string{"-NOPERM no", "-ERR no"} {
		n := answers(map[string]string{"QUORD.ATTEMPT": refusal})
		c := n.connect(t)
		c.Begin(role.Standby(1).Job("keys"))
		if _, err := c.Do(t.Context(), "DEL", "k"); !errors.Is(err, target.ErrNoAttempt) || n.got("DEL") {
			t.Errorf("after %s, a follower gets %v", refusal, err)
		}
		c.Begin("standby of 1")
		if _, err := c.Do(t.Context(), "DEL", "k"); err != nil {
			t.Errorf("after %s, a restore gets %v", refusal, err)
		}
	}
}

// Without QUORD.FOLLOW, the tablets cannot refuse a user who begins no attempt. Other servers do not know that command.
func TestEachConnectionOfARestoreSaysThatItFollows(t *testing.T) {
	n := answers(map[string]string{"QUORD.RING": "-NOPERM no", "QUORD.FOLLOW": "-" + role.Role(2).RefusalOfMark(role.Role(0).Mark())})
	_, err := Open(t.Context(), n.login(), Options{Source: "0123456789", Replace: true, Progress: n.progress()})
	wantError(t, err, "no longer a standby")

	n = answers(map[string]string{"QUORD.ATTEMPT": "-NOPERM no", "QUORD.FOLLOW": "-ERR unknown command"})
	c := n.connect(t)
	c.Begin("standby of 1")
	if _, err := c.Do(t.Context(), "QUORD.USERS", "LOAD", ""); err != nil || !n.got("QUORD.FOLLOW") {
		t.Errorf("the connection for users and keyspaces gets %v after:\n%s", err, n.commands)
	}
}

// A follower that has stalled would otherwise replace the record and the users of a later one.
func TestEachNewAttemptIsChecked(t *testing.T) {
	n := answers(map[string]string{"QUORD.ATTEMPT": ":7", "QUORD.STATUS": "%0", "QUORD.BACKUP": "-SUPERSEDED no"})
	h := newHost(t.Context(), n.connect(t), n.progress())
	var verdict error
	if err := h.Begin("job", func(admin.Backups) error { return verdict }); err != nil {
		t.Fatal(err)
	}
	verdict = errors.New("overtaken")
	if err := h.Record(admin.StandbyParameter, nil); !errors.Is(err, verdict) || !h.Forbids(err) || strings.Count(n.commands, "QUORD.BACKUP") != 1 {
		t.Errorf("the record gets %v after:\n%s", err, n.commands)
	}
}

// Without the record, nobody would learn that the user of the follower still has the password of the standby.
func TestARepeatedPromotionTellsOfTheOwnUser(t *testing.T) {
	n := answers(map[string]string{"QUORD.STANDBY": "*2 :2 :2", "QUORD.STATUS": "%1 +backups %1 +standby %2 +period :1 +users #t"})
	for _, force := range []bool{false, true} {
		r, err := (&Promotion{Login: n.login(), Force: force, Progress: n.progress()}).Promote(t.Context())
		if !r.Promoted || (err == nil) != force || n.got("STANDBY null") != force {
			t.Errorf("with force=%v, a repeated promotion returns %+v and %v", force, r, err)
		}
	}
}

// The follower runs under a supervisor, so nobody reads its output during a switch-over.
func TestAPromotionShowsTheWarningOfTheFollower(t *testing.T) {
	n, request := new(fakeNode), 0
	n.answer = func(command string) string {
		_, _ = fmt.Sscanf(command, `QUORD.STANDBY ASK {"request":%d`, &request) // other commands leave it
		switch {
		case command == "QUORD.STATUS" && request == 0:
			return "%1 +backups %1 +standby %1 +period :1"
		case command == "QUORD.STATUS":
			return fmt.Sprintf("%%1 +backups %%1 +promoting %%3 +request :%d +ended #t +warning +unread\x1b", request)
		case !strings.HasPrefix(command, "QUORD.STANDBY"):
			return ""
		case request == 0:
			return "*2 :1 :1"
		}
		return "*2 :2 :2"
	}
	r, err := (&Promotion{Login: n.login(), Progress: n.progress()}).Promote(t.Context())
	if err != nil || !r.Promoted || n.log.String() != `quord: warning: unread\x1b`+"\n" {
		t.Errorf("the promotion returns %+v and %v, with the output %q", r, err, &n.log)
	}
}

// Without an attempt, a stalled follower could remove the record of a restore that begins after the promotion.
func TestAStandbyGivesUpRestoresWithinAnAttempt(t *testing.T) {
	n := answers(map[string]string{"QUORD.STATUS": "%1 +backups %1 +restore %1 +name +all", "QUORD.ATTEMPT": ":7"})
	o := promotion.Terms{Role: role.Standby(1)}
	err := abandonRestores(newHost(t.Context(), n.connect(t), n.progress()), &o)
	if err != nil || !n.got("QUORD.ATTEMPT BEGIN "+o.Role.Job("restores")+"\nQUORD.BACKUP RECORD RESTORE null") {
		t.Errorf("%v, after the commands:\n%s", err, n.commands)
	}
}

// A node that has missed the end of the promotion still has the follower's record, until it changes the registry itself.
func TestARepeatedPromotionReadsACurrentRecord(t *testing.T) {
	n, status := new(fakeNode), "%1 +backups %1 +standby %3 +period :1 +users #t +time_ms :7"
	n.answer = func(command string) string {
		if command == "QUORD.STANDBY 2" {
			status = "%0"
		}
		return map[string]string{"QUORD.STATUS": status, "QUORD.STANDBY": "*2 :2 :2"}[strings.Fields(command)[0]]
	}
	r, err := (&Promotion{Login: n.login(), Progress: n.progress()}).Promote(t.Context())
	if err != nil || !r.Promoted || !r.At.IsZero() {
		t.Errorf("the promotion returns %+v and %v", r, err)
	}
}
