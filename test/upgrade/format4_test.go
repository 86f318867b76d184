package upgrade

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// storeLargeNumber stores a number that format 4 prints with an exponent.
const storeLargeNumber = "return redis.call('set', KEYS[1], 111600025611468800)"

// gainsOfFormat4 is like gainsOfFormat2, for indexes and remembered deletions.
func gainsOfFormat4(t *testing.T, n *cluster.Node) (lines []string) {
	t.Helper()
	r := reader{t, step(t, "searching and watching"), connect(t, n, 0), "(none)"}
	for _, definition := range got(r, r.c.Do(r.ctx, "quord.indexes")).([]any) {
		lines = append(lines, fmt.Sprint("index ", definition))
	}
	for _, search := range [][]any{
		{"library", "@title:running @tags:{even}", "sortby", "year"},
		{"books", "@year:[1990 +inf] @author:ann", "sortby", "year"},
		{"books", "@place:[13 38 30 km]", "sortby", "year"},
		{"documents", "@tags:{red}=>[KNN 3 @v $v AS distance]", "params", 2, "v", "\x00\x00\x00\x41\x00\x00\x00\x00", "sortby", "distance", "dialect", 2},
	} {
		eventually(t, "a search", func() error {
			found, err := r.c.Do(r.ctx, append(append([]any{"ft.search"}, search...), "nocontent")...).Result()
			if err == nil {
				lines = append(lines, fmt.Sprintf("search %q finds %v", search[:2], found))
			}
			return err
		})
	}

	conn := r.c.Conn()
	defer func() { must(t, conn.Close()) }()
	for _, deleted := range []string{"{watched}other", "watched"} {
		must(t, conn.Do(r.ctx, "watch", "watched").Err())
		got(r, r.c.Set(r.ctx, deleted, 1, 0))
		got(r, r.c.Del(r.ctx, deleted))
		must(t, conn.Do(r.ctx, "multi").Err())
		must(t, conn.Do(r.ctx, "del", "watched").Err())
		reply, err := conn.Do(r.ctx, "exec").Result()
		lines = append(lines, fmt.Sprintf("after the deletion of %s, EXEC answers %v, %v", deleted, reply, err))
	}
	return lines
}

// keptLogArchive holds three nodes with one tablet. The third was killed first, and the others have kept their logs for it: they have
// written the first keptLogWrites of the keptLogKeys again.
const (
	keptLogArchive             = "testdata/format4.kept-log.tar.zst"
	keptLogKeys, keptLogWrites = 3000, 600
)

// keptLogValue returns the value of a key before or after it is written again. It is long enough for a blob file.
func keptLogValue(key int, again bool) string {
	return fmt.Sprint(key, again, strings.Repeat(".", 8<<10))
}

// A node that was down during an upgrade catches up from the log that the release has kept for it, without a copy of the tablet.
func TestAKeptLogOfFormat4IsUsed(t *testing.T) {
	t.Parallel()
	c := prepare(t, cluster.Config{Flags: []string{"--log-level", "debug"}})
	unpack(t, c, keptLogArchive)
	resume(t, c)
	late := c.Nodes[2]
	ctx, client := step(t, "reading the replica that was behind"), connect(t, late, 0)
	for key := range keptLogKeys {
		eventually(t, fmt.Sprint("key ", key), func() error {
			value, err := client.Do(ctx, "quord.get", key, "r", 1).Text()
			if err == nil && value != keptLogValue(key, key < keptLogWrites) {
				err = fmt.Errorf("it is %.20q", value)
			}
			return err
		})
	}
	log, err := os.ReadFile(late.Log)
	must(t, err)
	if strings.Contains(string(log), "snapshot installed") {
		t.Errorf("%s has got a copy of the tablet", late.Name)
	}
}
