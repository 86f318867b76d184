package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/examples/internal/app"
	"github.com/quorddb/quord/examples/internal/rig"
	"github.com/quorddb/quord/test/cluster"
)

func TestMain(m *testing.M) { rig.Main(m, main) }

// start starts the example, which prefers a node.
func start(t *testing.T, c *cluster.Cluster, n *cluster.Node, flags ...string) (kill func()) {
	cmd := rig.Command(t, append(flags, rig.Prefer(c, n))...)
	cmd.Stderr = t.Output()
	rig.Must(t, cmd.Start())
	kill = func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	}
	t.Cleanup(kill)
	return kill
}

// await waits until the stream has at least n entries, and returns them as "key=value", "key" or "GAP ...".
func await(t *testing.T, db *redis.Client, n int) (all []string) {
	t.Helper()
	rig.Eventually(t, func() error {
		entries, err := db.XRange(t.Context(), "expired", "-", "+").Result()
		all = nil
		for _, e := range entries {
			if gap, ok := e.Values["gap"]; ok {
				all = append(all, fmt.Sprint(gap))
			} else if value, ok := e.Values["value"]; ok {
				all = append(all, fmt.Sprint(e.Values["key"], "=", value))
			} else {
				all = append(all, fmt.Sprint(e.Values["key"]))
			}
		}
		if err == nil && len(all) < n {
			err = fmt.Errorf("the stream has %d of %d entries", len(all), n)
		}
		return err
	})
	return all
}

// Orders expire while two copies of the program run, and both are killed again and again. Then the leader of the stream dies.
func TestEachExpiryOnce(t *testing.T) {
	t.Parallel()
	c, ctx := rig.Cluster(t), t.Context()
	leader := rig.Leader(t, c, "expired")
	other := c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
	db := redis.NewClient(&redis.Options{Addr: other.Addr, MaxRetries: -1, ReadTimeout: time.Minute})
	defer db.Close()
	kills := []func(){start(t, c, leader, "-history=1h"), func() {}}
	want := await(t, db, 1)

	// The orders get their TTL later, because a SET with one could not be repeated: its first key might have expired in between.
	const rounds, orders = 8, 100
	name := func(round, i int) string { return fmt.Sprintf("order:%d:%d", round, i) }
	pipelined := func(commands func(redis.Pipeliner)) {
		rig.Must(t, app.Retry(ctx, func() error {
			_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error { commands(p); return nil })
			return err
		}))
	}
	pipelined(func(p redis.Pipeliner) {
		for n := range rounds * orders {
			p.Set(ctx, name(n/orders, n%orders), n, 0)
			want = append(want, fmt.Sprint(name(n/orders, n%orders), "=", n))
		}
		p.Set(ctx, "order:paid", "v", time.Hour)
		p.Del(ctx, "order:paid")
		p.Set(ctx, "session", "v", time.Millisecond)
		p.HSet(ctx, "order:last", "f", "v")
	})
	for round := range rounds {
		pipelined(func(p redis.Pipeliner) {
			for i := range orders {
				p.PExpire(ctx, name(round, i), time.Duration(1+3*i)*time.Millisecond)
			}
		})
		await(t, db, 2+round*orders) // the others are on their way
		if round == rounds-2 {
			rig.Must(t, leader.Kill())
			continue
		}
		kills[round%2]()
		kills[round%2] = start(t, c, leader)
	}
	await(t, db, len(want))
	pipelined(func(p redis.Pipeliner) { p.PExpire(ctx, "order:last", time.Millisecond) })
	want = append(want, "order:last")
	var got []string
	rig.Eventually(t, func() error {
		if got = await(t, db, len(want)); !slices.Contains(got, "order:last") {
			return fmt.Errorf("the last order is missing")
		}
		return nil
	})
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("the stream has %d entries instead of %d: %q", len(got), len(want), got)
	}
}

// The stream tells where expiries may be missing: after the history was off, and after the cursor was deleted.
func TestGapsAreInTheStream(t *testing.T) {
	t.Parallel()
	c, ctx := rig.Cluster(t), t.Context()
	db := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr, ReadTimeout: time.Minute})
	defer db.Close()
	kill := start(t, c, c.Nodes[0], "-history=1h", "-prefix=[a]")
	await(t, db, 1)
	kill()
	rig.Must(t, db.Do(ctx, "QUORD.SETTING", "history", "off").Err())
	start(t, c, c.Nodes[0], "-history=1h", "-prefix=[a]")
	await(t, db, 2)
	rig.Must(t, db.Del(ctx, "{expired}:cursor").Err())
	await(t, db, 3)
	rig.Must(t, db.Set(ctx, "[a]1", "", time.Millisecond).Err())
	got := await(t, db, 4)
	for i, want := range []string{"GAP there is no cursor", "GAP the cursor belongs to an earlier history", "GAP there is no cursor", "[a]1="} {
		if !strings.HasPrefix(got[i], want) {
			t.Errorf("the stream has %q, want %q as entry %d", got, want, i)
		}
	}
}

// A damaged key may have expired, so it is a gap. An evicted one has not.
func TestOtherCauses(t *testing.T) {
	del := func(key string) []any { return []any{int64(0), "DEL", key} }
	got := expiries([]any{[]any{nil, nil, nil, []any{del("a"), del("b")}, []any{[]any{int64(0), "evicted"}, []any{int64(1), "damaged"}}}})
	if len(got) != 1 || got[0][0] != "gap" || got[0][1] != "b has gone with the cause damaged" {
		t.Errorf("the entries are %q", got)
	}
}
