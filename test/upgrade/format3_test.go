package upgrade

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// Keys of the recorded cluster of format 3.
const (
	// The crowd are keys whose move was under way. Each holds its number. They are too many for a line each.
	crowdPrefix, crowdSize, crowdDatabase = "moving:crowd:", 4000, 5
	// cursorKey is a hash with a cursor of the history and its time. The hash was written after that cursor.
	cursorKey = "cursor"
	// historyTime is the longest time for which a cluster keeps changes.
	historyTime = 30 * 24 * time.Hour
)

func crowd() (keys []string) {
	for i := range crowdSize {
		keys = append(keys, crowdPrefix+strconv.Itoa(i))
	}
	return keys
}

// gainsOfFormat3 is like gainsOfFormat2, for moved keys, families and the limits of keyspaces.
func gainsOfFormat3(t *testing.T, c *cluster.Cluster, n *cluster.Node) (lines []string) {
	t.Helper()
	r := reader{t, step(t, "reading moved keys and limits"), connect(t, n, crowdDatabase), crowdPrefix + "*"}
	for i, value := range got(r, r.c.MGet(r.ctx, crowd()...)) {
		if value != strconv.Itoa(i) {
			t.Fatalf("%s%d is %v", crowdPrefix, i, value)
		}
	}
	r.c = connect(t, n, 0)
	cached := len(got(r, r.c.Keys(r.ctx, "cache:*")))
	var all admin.Keyspaces
	eventually(t, "the count of a limited keyspace", func() error {
		all = admin.Keyspaces{}
		must(t, json.Unmarshal([]byte(quord(t, c, n, "keyspace", "list", "--json")), &all))
		for _, k := range all.Keyspaces {
			if k.Prefix == "cache:" && k.Limit != nil && k.Limit.Keys != int64(cached) {
				return fmt.Errorf("it counts %d of %d keys", k.Limit.Keys, cached)
			}
		}
		return nil
	})
	for _, k := range all.Keyspaces {
		if k.Limit != nil {
			lines = append(lines, fmt.Sprintf("limit of %q, db %d: %d bytes, %s", k.Prefix, k.DB, k.Limit.MaxMemory, k.Limit.Policy))
		}
	}
	for _, f := range all.Families {
		lines = append(lines, fmt.Sprintf("cluster: family %s in slot %d, %s", f.Prefix, f.Slot, f.State))
	}
	s, err := c.Status(r.ctx, n)
	must(t, err)
	return append(lines, "setting history "+s.Settings.History, "setting pipelines "+s.Settings.Pipelines)
}

// wantRecordedHistory checks that a reader goes on from a cursor of the release. Once the recording is older than historyTime, the
// tablets drop its changes, and the reader must learn of the gap instead.
func wantRecordedHistory(t *testing.T, n *cluster.Node) {
	t.Helper()
	c := connect(t, n, 0)
	written, err := c.HGet(t.Context(), cursorKey, "time").Int64()
	must(t, err)
	err = findChange(t, n, c.HGet(t.Context(), cursorKey, "cursor").Val(), cursorKey)
	if expired := time.Since(time.Unix(written, 0)) > historyTime; err != nil && (!expired || !strings.HasPrefix(err.Error(), "GAP")) {
		t.Fatalf("reading the recorded history: %v", err)
	}
}

// findChange reads the history from a cursor until it has a change of the key.
func findChange(t *testing.T, n *cluster.Node, cursor, key string) error {
	ctx, c := step(t, "reading the history"), connect(t, n, 0)
	for {
		reply, err := c.Do(ctx, "quord.changes", cursor, "block", 100, "match", key).Slice()
		if err != nil || strings.Contains(fmt.Sprint(reply[2]), " "+key+" ") {
			return err
		}
		cursor = reply[0].(string)
	}
}
