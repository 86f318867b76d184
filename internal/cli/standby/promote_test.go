package standby

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/archive"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/migrate"
	"github.com/quorddb/quord/internal/redis/resp"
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

func (n *fakeNode) connect(t *testing.T) *backup.Cluster {
	t.Helper()
	c, err := backup.Connect(t.Context(), n.login())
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

// A mirror of the archive may lag, or the archive may have lost its last files. The standby then has the only copy of the later writes.
func TestAnEarlierArchiveDoesNotSetAStandbyBack(t *testing.T) {
	n, early := answers(nil), &archive.Plan{Time: time.UnixMilli(999)}
	o := Options{Progress: n.progress(), role: role.Standby(2), discard: 2, earlier: &admin.Standby{TimeMillis: 900, CopyingMillis: 1000}}
	_, err := follow(t.Context(), nil, n.login(), early, o, nil)
	wantError(t, err, "--discard-writes=2 to lose")
	_, err = follow(t.Context(), nil, n.login(), early, o, &admin.Promotion{})
	wantError(t, err, "--force to lose")
	err = errors.Join(o.checkMoment(time.UnixMilli(1000), nil), o.checkMoment(early.Time, &admin.Promotion{Force: true}))
	if err != nil || strings.Count(n.log.String(), "set back") != 1 {
		t.Errorf("the same moment, or --force: %v, with the output %q", err, &n.log)
	}
}

// A follower whose user has lost its rights at the promotion would undo the writes of programs. Other jobs go on without an attempt.
func TestAFollowerDoesNothingWithoutAnAttempt(t *testing.T) {
	for _, refusal := range []string{"-NOPERM no", "-ERR no"} {
		n := answers(map[string]string{"QUORD.ATTEMPT": refusal})
		c := n.connect(t)
		c.Begin(role.Standby(1).Job(keysWork))
		if _, err := c.Do(t.Context(), "DEL", "k"); !errors.Is(err, client.ErrNoAttempt) || n.got("DEL") {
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

// If the follower wrote keys before their moment is recorded, the next one would not notice an archive that lacks them.
func TestAFollowerWritesNoMomentThatIsNotRecorded(t *testing.T) {
	for refusal, temporary := range map[string]bool{"-CLUSTERDOWN no": true, "-READONLY no": false} {
		n := answers(map[string]string{"QUORD.BACKUP": refusal, "QUORD.STATUS": "%0"})
		f := &follower{Target: &Target{status: &status{cluster: n.connect(t)}}, plain: n.connect(t), begun: true}
		err := f.Copy(t.Context(), &archive.State{Time: time.UnixMilli(7)})
		if err == nil || f.IsTemporary(err) != temporary || !n.got(`"copying_ms":7`) {
			t.Errorf("after %s, the copy returns %v, and has sent:\n%s", refusal, err, n.commands)
		}
	}
}

// Another follower may start later, or may copy later changes while this one loads the archive.
func TestAFollowerThatWasOvertakenChangesNothing(t *testing.T) {
	for _, field := range []string{"copying_ms", "started_ms"} {
		n := answers(map[string]string{"QUORD.STATUS": "%1 +backups %1 +standby %2 +period :1 +" + field + " :8"})
		c := n.connect(t)
		target := &Target{status: &status{cluster: c}, keys: new(migrate.Mirror), server: &migrate.Target{Deployment: deployment.New(n.login())}}
		f := &follower{Target: target, plain: c, listener: &listener{cluster: c.Another()}}
		err := errors.Join(f.Copy(t.Context(), &archive.State{Time: time.UnixMilli(7)}), f.close(t.Context()))
		if !errors.Is(err, errOvertaken) || n.got("QUORD.ATTEMPT") || n.got("QUORD.BACKUP") {
			t.Errorf("with a later %s, the follower ends with %v after:\n%s", field, err, n.commands)
		}
	}
}

// If one tablet has lost the attempt in a recovery, the cluster is not one moment, so the others must stay a standby too.
func TestAPromotionFirstAsksAllTabletsForItsAttempt(t *testing.T) {
	n := answers(map[string]string{"QUORD.STANDBY": "*2 :1 :1"})
	err := promoteTablets(t.Context(), n.connect(t), 1, func(command ...any) (any, error) {
		if len(command) > 1 {
			t.Errorf("some tablets get %v", command)
		}
		return nil, client.ReplyError("SUPERSEDED")
	})
	wantError(t, err, "SUPERSEDED")
}

// Without the record, nobody would learn that the user of the follower still has the password of the standby.
func TestTheRecordStaysUntilTheOwnUserIsStored(t *testing.T) {
	for refusal, stays := range map[string]bool{"": false, "-ERR no": true} {
		n := answers(map[string]string{"QUORD.USERS": refusal})
		c, request := n.connect(t), admin.Promotion{Request: 1}
		target := &Target{
			cluster: c, status: &status{cluster: c}, keys: new(migrate.Mirror), server: &migrate.Target{Deployment: deployment.New(n.login())},
			policies: &policies{Options: Options{Loaded: func(string) {}}, cluster: c, last: true, ownUser: "user default on"},
		}
		f := &follower{Target: target, listener: &listener{cluster: c.Another(), request: &request, answered: request}, warnings: []string{"a doubt"}}
		f.Promoted = true
		err := f.close(t.Context())
		if (err != nil) != stays || n.got("STANDBY null") == stays || n.got("has failed") != stays || !n.got(`"warning":"a doubt`) {
			t.Errorf("with the reply %q, the follower ends with %v after:\n%s", refusal, err, n.commands)
		}
	}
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
	o := Options{Progress: n.progress(), role: role.Standby(1)}
	err := abandonRestores(t.Context(), n.connect(t), &o)
	if err != nil || !n.got("QUORD.ATTEMPT BEGIN "+o.role.Job("restores")+"\nQUORD.RING\nQUORD.BACKUP RECORD RESTORE null") {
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
