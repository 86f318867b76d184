package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

func TestUsersHoldOnAllNodes(t *testing.T) {
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 8})
	t.Run("a user is deleted under load", func(t *testing.T) { deleteUnderLoad(t, c) })
	t.Run("concurrent changes all count", func(t *testing.T) { changeConcurrently(t, c) })
	t.Run("a file with a thousand users", func(t *testing.T) { loadManyUsers(t, c) })
	t.Run("a node is absent, and a password is lost", func(t *testing.T) { rescue(t, c) })
	for _, n := range c.Nodes {
		if log, err := os.ReadFile(n.Log); err != nil || strings.Contains(string(log), "secret") || strings.Contains(string(log), "pbkdf2") {
			t.Errorf("the log of %s has a password or its hash (%v)", n.Name, err)
		}
	}
}

// DELUSER answers when the connected nodes have closed the connections. So no later command succeeds.
func deleteUnderLoad(t *testing.T, c *cluster.Cluster) {
	ctx, operator := t.Context(), client(t, c.Nodes[0])
	must(t, operator.Do(ctx, "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all").Err())
	var deleted atomic.Bool
	var working, ended sync.WaitGroup
	for i := range 12 {
		conn := clientAs(t, c.Nodes[i%3], "app", "secret").Conn()
		must(t, conn.Ping(ctx).Err())
		working.Add(1)
		ended.Go(func() {
			started := sync.OnceFunc(working.Done)
			defer started()
			for late := false; conn.Incr(ctx, fmt.Sprint("n", i)).Err() == nil; late = deleted.Load() {
				started()
				if late {
					t.Errorf("%s has served a deleted user", c.Nodes[i%3].Name)
					return
				}
			}
		})
	}
	working.Wait()
	begin := time.Now()
	must(t, operator.Do(ctx, "ACL", "DELUSER", "app").Err())
	deleted.Store(time.Since(begin) < 5*time.Second) // after that time it answers without the slow nodes
	ended.Wait()
	t.Logf("all connections have ended after %v", time.Since(begin))
	for _, n := range c.Nodes {
		until(within(t, time.Minute, "closing"), t, func() bool { return !strings.Contains(client(t, n).ClientList(ctx).Val(), "user=app") },
			func() string { return n.Name + " has a connection of the deleted user" })
	}
}

func changeConcurrently(t *testing.T, c *cluster.Cluster) {
	var all sync.WaitGroup
	for i := range 6 {
		operator := client(t, c.Nodes[i%3])
		all.Go(func() {
			if err := operator.Do(t.Context(), "ACL", "SETUSER", "shared", fmt.Sprint("~key", i)).Err(); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if list := fmt.Sprint(client(t, c.Nodes[2]).Do(t.Context(), "ACL", "LIST").Val()); strings.Count(list, "~key") != 6 {
		t.Errorf("a change is lost: %s", list)
	}
}

func loadManyUsers(t *testing.T, c *cluster.Cluster) {
	var file strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&file, "user u%d on nopass +@all ~%s\n", i, strings.Repeat("k", 980))
	}
	ctx, operator := t.Context(), client(t, c.Nodes[1])
	if err := operator.Do(ctx, "QUORD.USERS", "LOAD", file.String()).Err(); err == nil || !strings.Contains(err.Error(), "the limits are 1000 users") {
		t.Errorf("one user too many: %v", err)
	}
	must(t, operator.Do(ctx, "QUORD.USERS", "LOAD", file.String(), "REPLACE").Err())
	must(t, clientAs(t, c.Nodes[2], "u999", "any").Set(ctx, strings.Repeat("k", 980), "v", 0).Err())
	must(t, operator.Do(ctx, "QUORD.USERS", "LOAD", "", "REPLACE").Err())
}

func rescue(t *testing.T, c *cluster.Cluster) {
	ctx, absent := within(t, 3*time.Minute, "the rescue"), c.Nodes[2]
	must(t, absent.Kill())
	must(t, client(t, c.Nodes[0]).Do(ctx, "ACL", "SETUSER", "reader", "on", ">secret", "+@read").Err())
	_, err := c.WaitStatus(ctx, c.Nodes[0], func(s admin.Status) bool {
		behind := slices.DeleteFunc(s.Warnings, func(w string) bool { return !strings.Contains(w, "has not confirmed the users") })
		return len(behind) == 1
	})
	must(t, err)
	must(t, client(t, c.Nodes[0]).ConfigSet(ctx, "requirepass", "lost secret").Err())
	absent.Env = []string{"QUORD_RESCUE=true"}
	must(t, absent.Start())
	until(ctx, t, func() bool {
		return clientAs(t, absent, "", "").Do(ctx, "ACL", "SETUSER", "default", "resetpass", ">new secret").Err() == nil
	}, func() string { return absent.Tail(8) })
	for password, right := range map[string]bool{"": false, "lost secret": false, "new secret": true} {
		until(ctx, t, func() bool { return (clientAs(t, c.Nodes[1], "", password).Ping(ctx).Err() == nil) == right },
			func() string { return "the wrong answer to the password " + password })
	}
	if !strings.Contains(absent.Tail(1000), "--rescue gives all rights") {
		t.Error("the node has not logged --rescue")
	}
}
