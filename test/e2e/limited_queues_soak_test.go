//go:build soak

package e2e

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// BullMQ, Celery and Sidekiq work with their default settings, while a limit of work holds their user back. Every job runs once, and no
// program sees an error.
func TestJobQueuesUnderALimit(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)

	t.Run("their own work", func(t *testing.T) {
		// Only the scripts of BullMQ count with their time. At the least limit they would be costly, and get TRYAGAIN.
		limits := map[string]string{"BullMQ": "1%", "Celery": "0.01%", "Sidekiq": "0.01%"}
		t.Setenv("PAUSE", "0.005") // see story.rb
		c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1})
		ctx, n := within(t, 3*time.Minute, "the jobs"), c.Nodes[0]
		var queues []*jobQueue
		for _, p := range jobPrograms {
			queues = append(queues, p.startAt(ctx, t, limitedUser(ctx, t, c, p.name, limits[p.name])))
		}
		for i, q := range queues {
			user := jobPrograms[i].name
			q.work(t, "at the start")
			// The first commands of a user may wait under any limit, so only later waits count.
			for before := heldSeconds(ctx, t, n, user); heldSeconds(ctx, t, n, user) < before+2; {
				q.work(t, "beyond its limit")
			}
		}
		t.Logf("quord users prints:\n%s", verb(t, c, n, 0, "users"))
		for _, q := range queues {
			q.finish(t)
		}
		if refused, err := n.Metric(ctx, "quord_user_refused_total"); err != nil || refused > 0 {
			t.Errorf("the metrics count %v refusals: %v", refused, err)
		}
	})

	// The programs start when the script has already used up the work of their user.
	t.Run("beside a costly script", func(t *testing.T) {
		c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1})
		ctx, n := within(t, 3*time.Minute, "the jobs"), c.Nodes[0]
		db, addr := client(t, n), limitedUser(ctx, t, c, "jobs", "10%")
		stop := runScripts(ctx, t, poolOf(t, n, "jobs", 4), "for i = 1, 2e7 do end return 1")
		defer stop()
		until(ctx, t, func() bool { return loadOf(ctx, t, c, n, "jobs").Refused > 0 }, func() string { return "the limit refuses no script" })
		var queues []*jobQueue
		for _, p := range jobPrograms {
			queues = append(queues, p.startAt(ctx, t, addr))
		}
		// Each command now waits for 0.8 s, so jobQueue.work would take too long. The keys show the jobs that are done.
		done := func() []int {
			sidekiq, _ := db.Get(ctx, "stat:processed").Int() // 0 until the first heartbeat after a job
			return []int{int(db.ZCard(ctx, "bull:mail:completed").Val()), len(db.Keys(ctx, "celery-task-meta-*").Val()), sidekiq}
		}
		for begun := time.Now(); slices.Min(done()) < 3; time.Sleep(200 * time.Millisecond) {
			if time.Since(begun) > 2*time.Minute { // finish tells why a program has ended
				t.Errorf("BullMQ, Celery and Sidekiq have done %v jobs, want 3 each", done())
				break
			}
		}
		t.Logf("beside %d scripts, quord users prints:\n%s", stop(), verb(t, c, n, 0, "users"))
		for _, q := range queues {
			q.finish(t)
		}
	})
}

// limitedUser adds a user with a limit of work, and returns the address of the first node with its login.
func limitedUser(ctx context.Context, t *testing.T, c *cluster.Cluster, user, work string) string {
	t.Helper()
	n := c.Nodes[0]
	must(t, client(t, n).Do(ctx, "ACL", "SETUSER", user, "on", "nopass", "~*", "&*", "+@all", "-@dangerous", "+info").Err())
	must(t, c.Do(ctx, n, "users", "limit", user, "--max-work", work))
	return user + ":any@" + n.Addr
}

// heldSeconds returns the time for which a node has held back the connections of a user.
func heldSeconds(ctx context.Context, t *testing.T, n *cluster.Node, user string) float64 {
	t.Helper()
	return sumOfMetric(ctx, t, []*cluster.Node{n}, fmt.Sprintf("quord_user_held_seconds_total{user=%q}", user))[0]
}
