package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/bucket/mocks3"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/history"
)

// aged writes an archive of any age to S3 storage, without waiting. Each second has a file that increments n.
type aged struct {
	*fakeCluster
	*mocks3.Server
	w      *writer
	cursor history.Cursor
	n      int
}

func newAged(t *testing.T) *aged {
	server := mocks3.Start(t)
	dest, err := bucket.Open(mocks3.Place, server.Variable)
	must(t, err)
	a := &aged{fakeCluster: &fakeCluster{t: t, dest: dest, keys: map[string]fakeKey{}}, Server: server}
	b := a.backUp()
	a.cursor = baseOf(b).cursor
	a.w = &writer{Archive: &Archive{bucket: dest, folder: archiveOf(b.Cluster)}, cluster: b.Cluster, log: a.fakeCluster}
	a.w.put = func(_ context.Context, f file, data []byte) error {
		server.Store(f.in(a.w.folder), data)
		return nil
	}
	a.w.begin(b.Cursor, nil)
	return a
}

// pass writes the files of some seconds, each with further commands, and returns the last transaction.
func (a *aged) pass(seconds int, commands ...string) (t history.Transaction) {
	for range seconds {
		a.index[0]++
		a.n++
		a.skew += time.Second
		t = history.Transaction{Position: history.Position{Index: a.index[0]}, Time: a.now()}
		for _, text := range append(commands, "INCR n") {
			t.Commands = append(t.Commands, history.Command{Args: bytes.Fields([]byte(text))})
		}
		pass(&a.cursor, t)
		must(a.t, a.w.add(&history.Reply{Cursor: a.cursor.String(), Until: t.Time, Transactions: []history.Transaction{t}}))
		must(a.t, a.w.flush(a.t.Context()))
	}
	must(a.t, a.w.wait())
	a.w.awaitIndexes()
	a.keys["n"] = fakeKey{value: fmt.Sprint(a.n)}
	return t
}

func (a *aged) restart() { a.w.begin(a.w.cursor, a.w.previous) }

// requests counts the requests of some work by their methods.
func (a *aged) requests(work func()) map[string]int {
	a.TakeRequests()
	work()
	counts := map[string]int{}
	for _, r := range a.TakeRequests() {
		counts[r.Method]++
	}
	return counts
}

// listed returns the names of the chosen changes.
func listed(ctx context.Context, a *Archive, q Query) (string, error) {
	var names []string
	_, err := a.Changes(ctx, q, quiet, func(c *Change) error { names = append(names, string(c.Args[0])); return nil })
	return strings.Join(names, " "), err
}

// Files in Glacier cost only the moments that need them, and nobody asks for each of them.
func TestFilesInColdStorage(t *testing.T) {
	a := newAged(t)
	old := a.pass(300, "DEL old")
	a.restart()
	a.pass(300)
	cold := a.w.next.number
	a.pass(5)
	a.backUp()
	recent := a.pass(5, "DEL k")
	a.Refuse(func(r mocks3.Request) string {
		if f, ok := parseName(path.Base(r.Name)); ok && r.Method == "GET" && f.number < cold {
			return "InvalidObjectState"
		}
		return ""
	})
	counts := a.requests(func() {
		a.expect(Moment{}, "0:n=610")
		a.expect(at(recent), "0:n=610")
		a.expect(before(recent), "0:n=609")
		a.refuses(at(old), "cold storage")
		a.refuses(before(old), "cold storage")
	})
	if counts["GET"] > 250 {
		t.Errorf("five restores have made the requests %v", counts)
	}
	if got, err := listed(t.Context(), a.archive(), Query{Only: matching("k"), Limit: 100}); strings.Count(got, "DEL") != 5 || !errors.Is(err, bucket.ErrCold) {
		t.Errorf("the changes are %q, %v", got, err)
	}
	f := &follower{FollowOptions: FollowOptions{Progress: quiet}, files: &writer{Archive: a.archive()}, watch: new(watch)}
	f.backups = &backups{watch: f.watch}
	if err := f.resume(t.Context()); err != nil || f.files.cursor != a.w.cursor || f.backups.base == nil {
		t.Errorf("a follower continues at %q with the backup %v: %v", f.files.cursor, f.backups.base, err)
	}
}

// A rule of the storage may move only large files: the chunks of old backups. The replay then begins with a later backup.
func TestVerifyWithChunksInColdStorage(t *testing.T) {
	a := newAged(t)
	a.pass(5)
	old := a.backUp()
	a.pass(5)
	_, err := a.backUp().Prune(t.Context(), 2, io.Discard)
	must(t, err)
	a.pass(5)
	a.Refuse(func(r mocks3.Request) string {
		if r.Method == "GET" && strings.Contains(r.Name, old.Name) && strings.HasSuffix(r.Name, ".chunk") {
			return "InvalidObjectState"
		}
		return ""
	})
	var log strings.Builder
	_, err = a.archive().Verify(t.Context(), true, backup.Progress{Log: &log, Show: quiet.Show})
	if err != nil || !strings.Contains(log.String(), "cold storage") {
		t.Errorf("the error is %v, and the log has %q", err, &log)
	}
	a.pass(1, "SET bad 1", "LPUSH bad x")
	if _, err := a.archive().Verify(t.Context(), true, quiet); err == nil || !strings.Contains(err.Error(), `key "bad"`) {
		t.Errorf("with a change that cannot be replayed, the error is %v", err)
	}
}

// Requests cost time and money. The changes here are too many for the memory of a spool, and some files are large.
func TestARestoreReadsEachFileOnce(t *testing.T) {
	a, noise := newAged(t), make([]byte, 2*smallFile)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	a.pass(300)
	a.pass(5, fmt.Sprintf("SET large %x", noise), "DEL large")
	a.pass(300)
	if counts := a.requests(func() { a.expect(Moment{}, "0:n=605") }); counts["GET"] > 605+15 {
		t.Errorf("the requests are %v", counts)
	}
}

// Writers wait during a switch-over, so it makes the same few requests at any age. It still finds a follower whose numbers are far behind.
func TestASwitchOverDoesNotListTheArchive(t *testing.T) {
	a := newAged(t)
	a.pass(10)
	stalled := *a.w
	a.restart()
	var s *standby
	var all []map[string]int
	for range 2 {
		a.pass(1100)
		a.backUp()
		a.pass(2)
		s, _ = a.standby()
		a.pass(2)
		if counts := a.requests(func() { must(t, s.advance(t.Context())) }); counts["LIST"] != 1 || counts["GET"] != 2 {
			t.Errorf("a look for two files makes the requests %v", counts)
		}
		a.pass(2)
		all = append(all, a.requests(func() { a.switchOver(s, a.n) }))
	}
	if all[1]["LIST"] != all[0]["LIST"] || all[1]["LIST"] > 5 || all[1]["GET"] > 3+recentBackups {
		t.Errorf("the requests are %v", all)
	}
	*a.w = stalled
	missed := history.Reply{Cursor: a.cursor.String()}
	for index := a.index[0] - 5; index <= a.index[0]; index++ { // the backup has the earlier ones
		missed.Transactions = append(missed.Transactions, history.Transaction{
			Position: history.Position{Index: index}, Commands: []history.Command{{Args: bytes.Fields([]byte("INCR n"))}},
		})
	}
	must(t, a.w.add(&missed))
	a.pass(1)
	a.switchOver(s, a.n)
}

// A standby that waits behind a damaged file does not list the archive again and again, and goes on soon after a repair or a backup.
func TestAStandbyThatWaitsListsLittle(t *testing.T) {
	a := newAged(t)
	a.pass(2)
	s, _ := a.standby()
	a.pass(3)
	name := a.files()[2].in(s.folder)
	intact, err := a.dest.Get(t.Context(), name, smallFile)
	must(t, err)
	a.Store(name, []byte("damaged"))
	var p poller
	if err := p.poll(t.Context(), s); !isLost(err) || p.retry.IsZero() {
		t.Fatalf("the error is %v, and the next search is at %v", err, p.retry)
	}
	p.retry = time.Now().Add(time.Hour) // as for a large archive
	if counts := a.requests(func() { err = p.poll(t.Context(), s) }); counts["LIST"] != 2 || !isLost(err) {
		t.Errorf("while it waits, the requests are %v, and the error is %v", counts, err)
	}
	a.Store(name, intact)
	p.next = time.Time{}
	must(t, p.poll(t.Context(), s))

	a.pass(2)
	a.Store(a.files()[5].in(s.folder), []byte("damaged"))
	a.backUp()
	a.pass(1)
	p.retry = time.Now().Add(time.Hour)
	p.next = time.Time{}
	must(t, p.poll(t.Context(), s))
	a.switchOver(s, 8)
}

// A search reads the indexes and a few files, and finds the same without them. The indexes are encrypted, and --keep deletes them.
func TestASearchUsesIndexes(t *testing.T) {
	a := newAged(t)
	key, err := age.GenerateHybridIdentity()
	must(t, err)
	a.pass(500)
	a.pass(1, "SET user:7 v", "SET user:7 w")
	a.pass(498)
	a.w.to = backup.Recipients{key.Recipient()}
	a.pass(1, "RENAME draft user:7")
	a.w.to = nil
	a.pass(1, "FLUSHDB")
	a.pass(1000)
	a.pass(1, "DEL user:7")
	archive, first := a.archive(), index{0, 999, a.w.next.run}
	if _, err := archive.consult(t.Context(), first, new(Query)); !errors.Is(err, errLocked) {
		t.Errorf("an index without the key: %v", err)
	}
	archive.keys = backup.Identities{key}
	find := func(q Query, want string, most int) {
		t.Helper()
		var got string
		if counts := a.requests(func() { got, err = listed(t.Context(), archive, q) }); err != nil || got != want || counts["GET"] > most {
			t.Errorf("the changes are %q, %v, after the requests %v; want %s", got, err, counts, want)
		}
	}
	find(Query{Only: matching("user:7"), Limit: 100}, "SET SET RENAME FLUSHDB DEL", 12)
	find(Query{Only: matching("dr*")}, "RENAME FLUSHDB", 12)
	find(Query{Commands: []string{"flushdb"}}, "FLUSHDB", 12)
	a.Store(archive.inIndexes(first.name()), []byte("damaged"))
	find(Query{Only: matching("user:7")}, "SET SET RENAME FLUSHDB DEL", 1012)

	must(t, archive.pruneIndexes(t.Context(), 1999))
	if names, err := archive.indexNames(t.Context()); err != nil || len(names) != 1 || slices.Contains(names, first.name()) {
		t.Errorf("these indexes are left: %v, %v", names, err)
	}
}

// hanging is a bucket that answers no Put.
type hanging struct{ bucket.Bucket }

func (hanging) Put(ctx context.Context, _ string, _ []byte) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestNoChangeWaitsForAnIndex(t *testing.T) {
	const indexes = maxIndexing + 2
	c := inCluster(t, func(c *fakeCluster) {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		w := &writer{Archive: &Archive{bucket: hanging{c.dest}}, log: c}
		w.put = func(ctx context.Context, _ file, _ []byte) error { return ctx.Err() }
		for range indexes {
			w.next.number += perFolder - 1
			must(c.t, w.flush(ctx))
		}
		must(c.t, w.wait())
		w.awaitIndexes()
	})
	if log := c.log.String(); strings.Count(log, "slower without it") != indexes || strings.Count(log, "the earlier ones") != 2 {
		t.Errorf("the log has %s", log)
	}
}

// A machine without room for a replay still checks every file.
func TestVerifyWithoutTMPDIR(t *testing.T) {
	a := newAged(t)
	a.pass(20)
	t.Setenv("TMPDIR", path.Join(t.TempDir(), "absent"))
	var log strings.Builder
	if _, err := a.archive().Verify(t.Context(), true, backup.Progress{Log: &log, Show: quiet.Show}); err != nil || !strings.Contains(log.String(), "not replayed") {
		t.Errorf("the error is %v, and the log has %q", err, &log)
	}
	a.Store(a.files()[13].in(a.w.folder), []byte("damaged"))
	if _, err := a.archive().Verify(t.Context(), true, quiet); !isLost(err) {
		t.Errorf("with a damaged file, the error is %v", err)
	}
}

// expiring is a bucket whose credentials can expire.
type expiring struct{ failing }

func (e *expiring) Put(ctx context.Context, name string, data []byte) error {
	if e.fails.Load() {
		return bucket.ErrCredentials
	}
	return e.Bucket.Put(ctx, name, data)
}

// A follower with dead credentials ends, so that its supervisor starts it with new ones. That loses no change.
func TestExpiredCredentialsEndAFollower(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		dest := &expiring{failing{Bucket: c.dest}}
		time.AfterFunc(time.Minute, func() { dest.fails.Store(true); c.count(2) })
		ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
		defer cancel()
		o := FollowOptions{Every: time.Hour, Progress: quiet, Taken: func(*backup.Backup, int) {}}
		if err := Follow(ctx, client.Login{Addr: "fake", Through: c.connect}, dest, o); !errors.Is(err, bucket.ErrCredentials) || ctx.Err() != nil {
			t.Errorf("the follower has ended with %v, and its context with %v", err, ctx.Err())
		}
		c.follow(FollowOptions{})()
	})
	c.expect(Moment{}, "0:n=2")
}

// A rule of the storage may delete the only backup long before the next one is due.
func TestAFollowerReplacesABackupThatIsGone(t *testing.T) {
	c := inCluster(t, func(c *fakeCluster) {
		defer c.follow(FollowOptions{Every: 30 * day})()
		c.count(2)
		all, err := backup.Whole(c.t.Context(), c.dest, nil, io.Discard)
		must(t, errors.Join(err, os.RemoveAll(all[0].Path())))
		time.Sleep(checkEvery)
		c.count(2)
	})
	c.expect(Moment{}, "0:n=4")
}

func FuzzIndex(f *testing.F) {
	x := indexer{known: map[string]struct{}{}}
	x.add(7, &history.Command{Args: bytes.Fields([]byte("RENAME a b"))})
	f.Add(x.entries)
	f.Fuzz(func(t *testing.T, entries []byte) {
		all, _ := new(Query).candidates(entries)
		some, _ := (&Query{Only: matching("b")}).candidates(entries)
		for number := range some {
			if !all[number] {
				t.Errorf("only a pattern finds the file %d", number)
			}
		}
	})
}

// A gateway before the storage answers the first request for each file with 404. Readers and the follower must not take that for a gap.
func TestA404OfAGatewayCostsNoMoment(t *testing.T) {
	a := newAged(t)
	early := a.pass(3)
	a.restart()
	a.pass(2)
	a.backUp()
	a.pass(2)
	misroute := func() {
		asked := map[string]bool{}
		a.Misroute(func(r mocks3.Request) bool {
			first := !asked[r.Name]
			asked[r.Name] = true
			return first && r.Method == "GET"
		})
	}
	misroute()
	must(t, a.archive().prune(t.Context()))
	misroute()
	a.expect(at(early), "0:n=3")
	misroute()
	f := &follower{FollowOptions: FollowOptions{Progress: quiet}, files: &writer{Archive: a.archive()}, watch: new(watch)}
	f.backups = &backups{watch: f.watch}
	if err := f.resume(t.Context()); err != nil || f.files.cursor != a.w.cursor || f.backups.base == nil {
		t.Errorf("a follower continues at %q with the backup %v: %v", f.files.cursor, f.backups.base, err)
	}
	misroute()
	if ranges, err := a.archive().Verify(t.Context(), true, quiet); err != nil || len(ranges) != 1 || ranges[0].From > early.Time {
		t.Errorf("the moments are %v, %v; want those from %s on", ranges, err, show(early.Time))
	}
}
