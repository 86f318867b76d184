package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A stray write at a standby would survive into production, and a follower's write after the promotion would undo those of programs.
func TestARoleDecidesWhoWrites(t *testing.T) {
	c := newCarts(t)
	send := func(attempt uint32, cmd request.Command, want string) {
		t.Helper()
		cmd.Attempt = attempt
		if got := string(c.submit(cmd).Replies[0]); !strings.HasPrefix(got, want) {
			t.Fatalf("%q in attempt %d answers %q, want %s", cmd.Args, attempt, got, want)
		}
	}
	const restore = "import archive:1 into -1"
	first, second := role.Standby(1).Job("keys"), role.Standby(2).Job("keys")
	send(0, words("_attempt", restore, "5"), "+OK")
	send(0, words("_attempt", first, "6"), "-READONLY")
	send(role.Role(0).Mark(), line("set k restored"), "+OK")
	send(0, line("_role 1"), ":1")
	send(role.Role(0).Mark(), line("set k late"), "-READONLY")
	send(5, line("set k late"), "-SUPERSEDED")
	for _, job := range []string{restore, "restore", second} {
		send(0, words("_attempt", job, "6"), "-READONLY")
	}
	send(0, words("_attempt", first, "7"), "+OK")
	send(7, line("set k copied"), "+OK")
	for _, text := range []string{
		"set k stray", "expire k 1", "_clearall", "_swap 0 1", "_function flush", "_dropindexes", "eval return(redis.call('del','k')) 0",
	} {
		send(0, line(text), "-READONLY")
	}
	send(0, line("eval return(redis.call('get','k')) 0"), "$6\r\ncopied")

	send(0, words("_attempt", first, "8"), "+OK")
	send(7, line("_role 2"), "-SUPERSEDED") // the other attempt may be halfway through a change
	send(8, line("_role 2"), ":2")
	send(0, line("set k new"), "+OK")
	send(8, line("del k"), "-SUPERSEDED")
	send(role.Role(0).Mark(), line("del k"), "-READONLY")
	send(0, line("_role 1"), ":2") // from a stalled node
	for job, want := range map[string]string{first: "-READONLY", restore: "-READONLY", "standby of 1": "-READONLY", "other": "+OK"} {
		send(0, words("_attempt", job, "9"), want)
	}

	send(0, line("_role 3"), ":3")
	send(0, words("_attempt", first, "10"), "-READONLY")
	send(0, words("_attempt", second, "10"), "+OK")
	var stored State
	r := codec.NewReader(c.state.AppendPartition(nil))
	if stored.DecodePartition(&r); stored.Role() != 3 || stored.Format() != format.Newest {
		t.Errorf("the stored state has the role %d and the format %d", stored.Role(), stored.Format())
	}
}

// An import that has stalled must not go on after a promotion, and a later one must work. The jobs are those of format 4, which has no marks.
func TestAnImportEndsWithItsRole(t *testing.T) {
	c := newCarts(t)
	send := func(attempt uint32, cmd request.Command, want string) {
		t.Helper()
		cmd.Attempt = attempt
		if got := string(c.submit(cmd).Replies[0]); !strings.HasPrefix(got, want) {
			t.Fatalf("%q in attempt %d answers %q, want %s", cmd.Args, attempt, got, want)
		}
	}
	begin := func(job string) request.Command { return words("_attempt", job, "5") }
	const server, file, refused = "import cache:6379/main/3 into 5", "import host:/dumps/a\nb:1234 into -1", "-" + errUnmarked
	promoted, store := role.Role(2).Mark(), line("quord.store k 0 damaged")
	send(0, begin(server), "+OK")
	send(0, store, "-ERR")
	send(0, line("_role 1"), ":1")
	send(0, begin(server), "-READONLY this cluster is a standby")
	for _, mark := range []uint32{role.Role(1).Mark(), promoted} {
		send(mark, line("set k stray"), "-READONLY this cluster is a standby")
	}
	send(0, line("_role 2"), ":2")
	send(0, begin("import of my program"), "+OK")
	for _, job := range []string{server, "import unseen:6379/-1 into -1", file, "restore"} {
		send(0, begin(job), refused)
		send(role.Role(0).Mark(), begin(job), "-READONLY")
		send(promoted, begin(job), "+OK")
	}
	send(0, store, refused)
	send(5, store, "-ERR") // it is evaluated
	send(promoted, store, "-ERR")
	send(promoted, line("set k imported"), "+OK")

	send(0, line("_role 3"), ":3")
	send(0, line("_role 4"), ":4")
	send(promoted, line("set k late"), "-READONLY")
}

// An import from a pipe would otherwise fail while the format is raised.
func TestAMarkWaitsForTheFormat(t *testing.T) {
	write := line("set k v")
	write.Attempt = role.Role(0).Mark()
	if got := Needs([]request.Command{write}); got != format.StandbyRole.Since {
		t.Errorf("a write with a mark needs format %d", got)
	}
}

// Commands on several tablets do not pass the evaluation of a tablet.
func TestTheCoordinatorOfAStandbyRefusesWrites(t *testing.T) {
	c := newCarts(t)
	d := NewDraft(DraftConfig{Source: allSource{}, Store: c.store, Slots: slot.All, Format: format.Newest, MaxValue: 1000, Role: role.Standby(1)})
	for _, text := range []string{"mset a 1 b 2", "eval return(redis.call('mset','a',1,'b',2)) 0"} {
		write := line(text)
		if reply, _ := d.Evaluate(&write, Circumstances{}); !strings.HasPrefix(string(reply), "-READONLY") {
			t.Errorf("%s answers %q", text, reply)
		}
	}
}

// A node that was cut off may hold hints from before the promotion. They would overwrite what the follower has copied.
func TestAPromotedTabletRejectsEarlierHints(t *testing.T) {
	c := newCarts(t)
	c.lead(100, "_role 3")
	c.lead(300, "_role 4")
	hints := hintsAt(400, "set c1 late;set c2 untimed;set c3 earlier;set c4 new")
	hints[1].Time, hints[2].Role, hints[3].Role = 0, 2, 4
	c.merge(500, stream(1), hints)
	if got := c.submit(line("exists c1 c2 c3"), line("exists c4")).Replies; string(got[0]) != ":0\r\n" || string(got[1]) != ":1\r\n" || len(c.rejections()) != 3 {
		t.Errorf("EXISTS answers %q, and the rejections are %v", got, c.rejections())
	}
}

// A standby that was recovered from a lagging copy lacks writes of the attempt that its record calls whole.
func TestARecoveredStandbyHasNoAttempts(t *testing.T) {
	c := newCarts(t)
	c.lead(0, "_role 1")
	c.submit(words("_attempt", role.Standby(1).Job("keys"), "7"))
	if _, err := c.store.Apply(&kv.Write{State: c.state.RecoverRole(0)}, true); err != nil {
		t.Fatal(err)
	}
	c.resume()
	promote := line("_role 2")
	promote.Attempt = 7
	if got := string(c.submit(promote).Replies[0]); !strings.HasPrefix(got, "-SUPERSEDED") || c.state.Role() != 1 {
		t.Errorf("the promotion answers %q, and the role is %d", got, c.state.Role())
	}
}
