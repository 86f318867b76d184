package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// A reader and `quord changes` tell an expiry from an eviction and from DEL. Only a user who may read all keys gets the value.
func TestWhyAKeyHasGone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2})
	ctx, dest, n := within(t, 3*time.Minute, "the test"), t.TempDir(), c.Nodes[0]
	db := client(t, n)
	expect(ctx, t, n, 0, "", "set", "history", "1h")
	startFollowing(ctx, t, "backup", dest, "--addr", n.Addr).await(ctx, " keys as of ", 1)
	first, err := db.Do(ctx, "QUORD.CHANGES", "$", "WITHCAUSES").Slice()
	must(t, err)
	changes := func(options ...any) string {
		reply, err := db.Do(ctx, append([]any{"QUORD.CHANGES", first[0]}, options...)...).Slice()
		must(t, err)
		return fmt.Sprint(reply[2])
	}
	await := func(key, want string) {
		t.Helper()
		until(ctx, t, func() bool { return strings.Contains(changes("MATCH", key, "WITHCAUSES"), want) }, func() string { return "the feed lacks " + want })
	}
	must(t, db.Set(ctx, "order", "unpaid", time.Millisecond).Err())
	await("order", "[[0 DEL order]] [[0 expired unpaid]]]")
	must(t, db.Set(ctx, "paid", "v", time.Hour).Err())
	must(t, db.Del(ctx, "paid").Err())
	await("paid", "[[0 DEL paid]] []]")
	must(t, db.Set(ctx, "page", strings.Repeat("v", 200<<10), 0).Err())
	must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", "100kb").Err())
	until(ctx, t, func() bool { // a write needs room
		_ = db.Set(ctx, "other", "v", 0).Err() // it may be refused until then
		return db.Exists(ctx, "page").Val() == 0
	}, func() string { return "no key is evicted" })
	await("page", "[[0 DEL page]] [[0 evicted]]]")
	if got := changes("MATCH", "order"); !strings.HasSuffix(got, " 0 [[0 DEL order]]]]") {
		t.Errorf("without the option, the changes are %s", got)
	}

	awaitChange(ctx, t, dest, "--match", "page", "--command", "del")
	for _, want := range []string{" DEL order (expired)\n", " DEL paid\n", " DEL page (evicted)\n"} {
		expect(ctx, t, nil, 0, want, "changes", dest, "--command", "del")
	}
	expect(ctx, t, nil, 0, `"command":["DEL","order"],"cause":"expired"}`, "changes", dest, "--command", "del", "--json")

	must(t, db.ACLSetUser(ctx, "writer", "on", "nopass", "+@all", "%W~*", "%R~order").Err())
	writer := db.Conn()
	defer writer.Close()
	must(t, writer.AuthACL(ctx, "writer", "any").Err())
	if got, err := writer.Do(ctx, "QUORD.CHANGES", first[0], "WITHCAUSES").Result(); err == nil || !strings.Contains(err.Error(), "read all keys") {
		t.Errorf("a user who may read one key gets %.200v, %v", got, err)
	}
}
