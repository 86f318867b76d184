package backup

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/cli/selection"
)

// Clients can use names of up to 64 KiB. A restore that would rename a key beyond that must end before its first write.
func TestARenamedKeyStaysWithinTheLongestName(t *testing.T) {
	name := strings.Repeat("k", 64<<10-len("old:"))
	for prefix, story := range map[string]struct {
		result string
		keys   int
	}{"old:": {"2 stored", 2}, "old2:": {"would have more than 65536 bytes", 0}} {
		c := newTarget(t)
		c.locked(func() { c.format, c.place = format.MissingKeys.Since, t.TempDir() })
		must(t, writeFiles(newBackup(bucket.Dir(c.place), 0, ownCluster), nil, listPart("short", 0, true, "x"), listPart(name, 0, true, "x")))
		got := c.try(RestoreOptions{Only: selection.Keys{IntoPrefix: prefix}})
		c.locked(func() {
			if !strings.Contains(got, story.result) || len(c.keys) != story.keys || c.keys[prefix+name] != (story.keys > 0) {
				t.Errorf("with the prefix %s, the cluster has %d keys after: %s", prefix, len(c.keys), got)
			}
		})
	}
}
