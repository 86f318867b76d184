//go:build soak

package e2e

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
)

// teamProgram writes new keys, each with its name as the value, and remembers those that were acknowledged.
type teamProgram struct {
	prefix string
	// write stores some keys whose names begin with name, and returns them. It returns none if the write was refused.
	write func(db *redis.Client, name string) ([]string, error)

	names, writes atomic.Int64

	mu      sync.Mutex
	keys    []string
	longest time.Duration
}

// start writes through each client until stop is called. An error fails the test.
func (p *teamProgram) start(t *testing.T, clients ...*redis.Client) (stop func()) {
	var writers sync.WaitGroup
	var stopped atomic.Bool
	for _, db := range clients {
		writers.Go(func() {
			tick := time.NewTicker(10 * time.Millisecond)
			defer tick.Stop()
			for ; !stopped.Load(); <-tick.C {
				sent := time.Now()
				keys, err := p.write(db, fmt.Sprint(p.prefix, p.names.Add(1)))
				if err != nil {
					if t.Context().Err() == nil { // otherwise the test has already failed
						t.Errorf("after %d writes, %s waits %v at %s, and gets: %v", p.writes.Load(), p.prefix, time.Since(sent), db.Options().Addr, err)
					}
					return
				}
				p.mu.Lock()
				p.keys, p.longest = append(p.keys, keys...), max(p.longest, time.Since(sent))
				p.mu.Unlock()
				if len(keys) > 0 {
					p.writes.Add(1)
				}
			}
		})
	}
	stop = func() {
		stopped.Store(true)
		writers.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// verify checks that the client's database has the acknowledged keys, and only so many others. The program must have stopped.
func (p *teamProgram) verify(ctx context.Context, t *testing.T, db *redis.Client, others int) {
	t.Helper()
	for keys := range slices.Chunk(p.keys, 1000) {
		values, err := db.MGet(ctx, keys...).Result()
		must(t, err)
		for i, key := range keys {
			if values[i] != key {
				t.Fatalf("%s was acknowledged, but is %v", key, values[i])
			}
		}
	}
	if size, err := db.DBSize(ctx).Result(); err != nil || int(size) != len(p.keys)+others {
		t.Errorf("the database of %s has %d keys, want %d: %v", p.prefix, size, len(p.keys)+others, err)
	}
	t.Logf("%-10s %d keys of %d acknowledged writes are read back; %d writes were refused, and the longest took %v",
		p.prefix, len(p.keys), p.writes.Load(), p.names.Load()-p.writes.Load(), p.longest.Round(time.Millisecond))
}

// Three teams share a cluster. While all of them write, shop moves in from Redis, mail flushes its database and gets it back, and
// reports runs costly scripts under a limit. No team loses a write, and the only error is TRYAGAIN for reports.
func TestThreeTeamsShareACluster(t *testing.T) {
	// Each node lets two scripts begin before it knows their cost. These six must end within --request-timeout, also on a busy machine.
	const members = 100_000
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 16})
	ctx, operator := within(t, 8*time.Minute, "the test"), site{c.Nodes[0], client(t, c.Nodes[0]), t.TempDir()}
	operator.do(ctx, t,
		"ACL SETUSER shop on >secret db=0 ~shop:* +@all -@dangerous",
		"ACL SETUSER mail on >secret db=1 ~* +@all -@dangerous +flushdb",
		"ACL SETUSER reports on >secret db=2 ~* +@all -@dangerous")
	// Each team has a client at each node. The clients repeat no command, so they hide no error.
	connect := func(user string, database int) (clients []*redis.Client) {
		for _, n := range c.Nodes {
			db := redis.NewClient(&redis.Options{Addr: n.Addr, Username: user, Password: "secret", DB: database, MaxRetries: -1, ReadTimeout: time.Minute})
			t.Cleanup(func() { db.Close() })
			clients = append(clients, db)
		}
		return clients
	}
	atShop, atMail, atReports := connect("shop", 0), connect("mail", 1), connect("reports", 2)

	addr, err := freeport.Addr()
	must(t, err)
	server, err := cluster.StartRedis(ctx, addr, t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, server.Kill()) })
	atRedis := redis.NewClient(&redis.Options{Addr: server.Addr, MaxRetries: -1, ReadTimeout: time.Minute})
	t.Cleanup(func() { atRedis.Close() })
	must(t, atRedis.Set(ctx, "stays:at:redis", "v", 0).Err())

	// The keys of the transaction mostly lie in two tablets, so it passes through the coordinator.
	setAndTransact := func(db *redis.Client, name string) ([]string, error) {
		keys := []string{name, name + ":a", name + ":b"}
		if err := db.Set(ctx, name, name, 0).Err(); err != nil {
			return nil, err
		}
		_, err := db.TxPipelined(ctx, func(tx redis.Pipeliner) error {
			tx.Set(ctx, keys[1], keys[1], 0)
			tx.Set(ctx, keys[2], keys[2], 0)
			return nil
		})
		return keys, err
	}
	shop, mail := &teamProgram{prefix: "shop:", write: setAndTransact}, &teamProgram{prefix: "mail:", write: setAndTransact}
	reports := &teamProgram{prefix: "reports:", write: func(db *redis.Client, name string) ([]string, error) {
		err := db.Eval(ctx, "return #redis.call('smembers', KEYS[1])", []string{"set"}).Err()
		if err == nil {
			err = db.Set(ctx, name, name, 0).Err()
		}
		if redis.IsTryAgainError(err) {
			return nil, nil
		}
		return []string{name}, err
	}}
	progress := func() {
		t.Helper()
		s, m, r := shop.writes.Load(), mail.writes.Load(), reports.writes.Load()
		until(ctx, t, func() bool {
			return t.Failed() || shop.writes.Load() > s+300 && mail.writes.Load() > m+300 && reports.writes.Load() > r+3
		}, func() string { return "a team does not write" })
		if t.Failed() {
			t.FailNow()
		}
	}

	for first := 0; first < members; first += 10_000 {
		must(t, atReports[0].Eval(ctx, "for i = ARGV[1], ARGV[1] + 9999 do redis.call('sadd', KEYS[1], 'member:' .. i) end return 1", []string{"set"}, first).Err())
	}
	// The limit holds on each of the three nodes, and every replica executes these scripts. So each node spends about a tenth of a core.
	expect(ctx, t, operator.Node, 0, "work 3%", "users", "limit", "reports", "--max-work", "3%")
	archive := operator.archive(ctx, t)
	must(t, atMail[0].MSet(ctx, "changed", "old", "unchanged", "old").Err())
	stopShop, stopMail, stopReports := shop.start(t, atRedis), mail.start(t, atMail...), reports.start(t, slices.Repeat(atReports, 4)...)
	progress()

	importer := startFollowing(ctx, t, "import", "--from", server.Addr, "--match", "shop:*", "--addr", c.Nodes[1].Addr)
	importer.await(ctx, "changes are followed", 1)
	progress()
	stopShop()
	importer.interrupt()
	t.Logf("the import prints:\n%s", importer.output())
	stopShop = shop.start(t, atShop...)
	progress()

	// A write of mail comes either before the flush, and is restored, or after it, and stays.
	must(t, atMail[1].FlushDB(ctx).Err())
	must(t, atMail[1].Set(ctx, "changed", "new", 0).Err())
	if err := atMail[2].Get(ctx, "unchanged").Err(); err != redis.Nil {
		t.Fatalf("a GET after the flush: %v", err)
	}
	flush := awaitChange(ctx, t, operator.dest, "--command", "flushdb")
	t.Log(expect(ctx, t, c.Nodes[2], 0, "restored ", "restore", operator.dest, "--at", flush.Position, "--db", "1", "--missing-only"))
	progress()
	if u := loadOf(ctx, t, c, operator.Node, "reports"); u.HeldMicrosPerSecond == 0 {
		t.Errorf("the limit does not hold reports back: %+v", u)
	}
	t.Logf("quord users prints:\n%s", expect(ctx, t, operator.Node, 0, "", "users"))
	stopShop()
	stopMail()
	stopReports()
	archive.interrupt()

	if got, err := atMail[0].MGet(ctx, "changed", "unchanged").Result(); !slices.Equal(got, []any{"new", "old"}) {
		t.Errorf("after the restore, mail has %v, want [new old]: %v", got, err)
	}
	shop.verify(ctx, t, atShop[0], 0)
	mail.verify(ctx, t, atMail[1], 2)
	// The reader has no limit. A write that got TRYAGAIN must have stored nothing.
	expect(ctx, t, operator.Node, 0, "", "users", "limit", "reports", "--max-work", "0")
	reports.verify(ctx, t, atReports[2], 1)
}
