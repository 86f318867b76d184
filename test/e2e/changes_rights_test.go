package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// A reader that waits for changes gets none that follow the loss of its rights.
func TestAWaitingFeedEndsWithItsRights(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 1})
	ctx, r := within(t, time.Minute, "the test"), client(t, c.Nodes[0])
	must(t, r.Do(ctx, "QUORD.SETTING", "history", "1h").Err())
	for i, loss := range []string{"-quord.changes", "resetkeys"} {
		user := fmt.Sprint("reader", i)
		must(t, r.Do(ctx, "ACL", "SETUSER", user, "on", "nopass", "~*", "+@all").Err())
		reader := r.Conn()
		defer reader.Close()
		must(t, reader.AuthACL(ctx, user, "any").Err())
		first, err := r.Do(ctx, "QUORD.CHANGES", "$").Slice()
		must(t, err)
		ended := make(chan string, 1)
		go func() { ended <- fmt.Sprint(reader.Do(ctx, "QUORD.CHANGES", first[0], "BLOCK", 0).Result()) }()
		for line := ""; !strings.Contains(line, "cmd=quord.changes"); {
			line, err = r.Do(ctx, "CLIENT", "LIST", "USER", user).Text()
			must(t, err)
		}
		must(t, r.Do(ctx, "ACL", "SETUSER", user, loss).Err())
		must(t, r.Set(ctx, "key", "secret", 0).Err())
		if got := <-ended; !strings.Contains(got, "NOPERM") {
			t.Errorf("after %s the reader gets %s", loss, got)
		}
	}
}
