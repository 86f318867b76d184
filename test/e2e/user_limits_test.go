package e2e

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// poolOf returns a client of a user without a password, which repeats no command.
func poolOf(t *testing.T, n *cluster.Node, user string, connections int) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.Addr, Username: user, Password: "any", PoolSize: connections, MaxRetries: -1, ReadTimeout: time.Minute})
	t.Cleanup(func() { c.Close() })
	return c
}

// loadOf returns the line of `quord users` for a user.
func loadOf(ctx context.Context, t *testing.T, c *cluster.Cluster, n *cluster.Node, user string) admin.UserLoad {
	t.Helper()
	out, _, _, err := c.Quord(ctx, n, "users", "--json")
	must(t, err)
	var all admin.Clients
	must(t, json.Unmarshal(out, &all))
	i := slices.IndexFunc(all.Users, func(u admin.UserLoad) bool { return u.Name == user })
	if i < 0 {
		t.Fatalf("%s lacks the user %s", out, user)
	}
	return all.Users[i]
}

// The work that a leader does for a user counts at the node of its client, an operator sees the effect, and the limits are not lost.
func TestLimitsOfAUser(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 2, Tablets: 1})
	ctx := within(t, 3*time.Minute, "the test")
	leader, other, err := c.Leader(ctx, "k")
	must(t, err)
	db := client(t, leader)
	must(t, db.Do(ctx, "ACL", "SETUSER", "reports", "on", "nopass", "~*", "+@all", "-@dangerous").Err())
	expect(ctx, t, leader, 0, "connections 5, work 0.01%", "users", "limit", "reports", "--max-clients", "5", "--max-work", "0.01%")
	limits := admin.UserLimits{MaxClients: 5, MaxWorkMicrosPerSecond: 100}

	reports := poolOf(t, other, "reports", 1)
	const costly = "#!lua flags=no-writes\nlocal n = 0 for i = 1, 2e6 do n = n + i end return 1"
	must(t, reports.Eval(ctx, costly, []string{"k"}).Err())
	if err := reports.Eval(ctx, costly, []string{"k"}).Err(); !redis.IsTryAgainError(err) {
		t.Errorf("after a costly script: %v", err)
	}
	if u := loadOf(ctx, t, c, leader, "reports"); u.Limits != limits || u.Connections != 1 || u.Refused != 1 || u.WorkMicrosPerSecond == 0 || u.HeldMicrosPerSecond == 0 {
		t.Errorf("the user has %+v", u)
	}
	if n, err := other.Metric(ctx, "quord_user_refused_total"); n != 1 {
		t.Errorf("the metrics count %v refusals: %v", n, err)
	}
	if file, _, _, err := c.Quord(ctx, leader, "users", "dump"); !strings.HasPrefix(string(file), "user reports ") || strings.Count(string(file), "\n") != 1 {
		t.Errorf("Redis cannot read %q: %v", file, err)
	}

	backup := filepath.Join(t.TempDir(), "backup")
	must(t, c.Do(ctx, leader, "backup", backup))
	must(t, db.Do(ctx, "ACL", "DELUSER", "reports").Err())
	must(t, c.Do(ctx, leader, "restore", backup, "--users"))
	c.Stop()
	must(t, leader.Start())
	must(t, other.Start())
	must(t, other.WaitReady(ctx))
	if u := loadOf(ctx, t, c, other, "reports"); u.Limits != limits {
		t.Errorf("after a restore and a restart, the user has %+v", u)
	}
}

// A script that may write, but changes nothing, takes no log entry. Its work counts all the same, at the leader and through another node.
func TestPollsCountAsWork(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 2, Tablets: 1})
	ctx := within(t, 3*time.Minute, "the test")
	leader, other, err := c.Leader(ctx, "k")
	must(t, err)
	db := client(t, leader)
	poll, err := db.ScriptLoad(ctx, "for i = 1, 3e4 do end return 1").Result() // short enough for a dry run
	must(t, err)
	must(t, db.Do(ctx, "ACL", "SETUSER", "reports", "on", "nopass", "~*", "+@all", "-@dangerous").Err())
	must(t, c.Do(ctx, leader, "users", "limit", "reports", "--max-work", "0.01%"))
	for _, n := range []*cluster.Node{leader, other} {
		reports := poolOf(t, n, "reports", 1)
		var err error
		for i := 0; i < 20 && err == nil; i++ {
			err = reports.EvalSha(ctx, poll, []string{"k"}).Err()
		}
		if !redis.IsTryAgainError(err) {
			t.Errorf("at %s, 20 polls end with %v", n.Addr, err)
		}
	}
}
