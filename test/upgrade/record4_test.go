//go:build record

package upgrade

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/test/cluster"
)

// line sends the words of a line as a command.
func (w writer) line(line string) {
	w.t.Helper()
	var args []any
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
	}
	w.do(args...)
}

// addGainsOfFormat4 stores indexes with their documents, and large whole numbers.
func addGainsOfFormat4(w writer) {
	w.line("ft.create books prefix 1 book: schema title text weight 2 tags tag year numeric sortable place geo")
	w.line("ft.alter books schema add author text nostem")
	w.line("ft.aliasadd library books")
	w.line("ft.create documents on json prefix 1 doc: schema $.tags[*] as tags tag $.v as v vector hnsw 6 type float32 dim 2 distance_metric l2")
	w.line("ft.create unmatched on json prefix 1 none: language russian schema $t as t text $.chunks[*].v as v vector flat 6 type float32 dim 2 distance_metric ip")
	w.line("ft.create dropped prefix 1 none: schema t text")
	w.line("ft.dropindex dropped")
	for i := range 12 {
		w.do("hset", fmt.Sprint("book:", i), "title", []string{"She runs", "Running late", "A walk"}[i%3], "tags", []string{"even,old", "odd"}[i%2],
			"year", 1985+i, "place", fmt.Sprintf("13.%d,38", i), "author", []string{"Ann", "Bob"}[i/9])
		w.do("json.set", fmt.Sprint("doc:", i), "$", fmt.Sprintf(`{"tags":["%s","all"],"v":[%d,0.5]}`, []string{"red", "blue", "blue"}[i%3], i))
	}
	w.do("eval", storeLargeNumber, 1, "number")
	w.line("zadd scores 111600025611468800 large 1e22 larger 0.00001 small")
}

// changeGainsOfFormat4 changes them for the archive.
func changeGainsOfFormat4(w writer) {
	w.line("ft.create later prefix 1 later: schema e1 numeric")
	w.line("ft.aliasadd newer later")
	w.line("ft.dropindex unmatched")
	w.line("hset book:2 title Running")
	w.line("del doc:9")
	w.do("eval", storeLargeNumber, 1, "later:number")
	w.line("zincrby scores 111600025611468800 large")
}

// wantBlobsAndDeletions checks that each stopped node has blob files and remembered deletions.
func wantBlobsAndDeletions(t *testing.T, c *cluster.Cluster) {
	for _, n := range c.Nodes {
		rings := 0
		must(t, openCopy(t, n).Scan([]byte("k"), []byte("l"), func(key, _ []byte) bool {
			if key[3] == 'e' { // see storedDeletions in package statemachine
				rings++
			}
			return true
		}))
		blobs, err := filepath.Glob(filepath.Join(n.Dir, "store", "*.blob"))
		must(t, err)
		t.Logf("%s has %d blob files, and %d records of deletions", n.Name, len(blobs), rings)
		if len(blobs) == 0 || rings == 0 {
			t.Fatal("some are missing")
		}
	}
}

func TestRecordFormat4KeptLog(t *testing.T) {
	c := startRecording(t, cluster.Config{Release: cluster.Format4, Flags: []string{"--memory", "64MiB"}})
	n, late := c.Nodes[0], c.Nodes[2]
	client := connect(t, n, 0)
	for key := range keptLogKeys {
		must(t, client.Do(t.Context(), "quord.put", key, keptLogValue(key, false), "w", 3).Err())
	}
	must(t, late.Terminate(step(t, "stopping "+late.Name)))
	_, err := c.WaitStatus(step(t, "the elections"), n, func(s admin.Status) bool { return s.Nodes.Up == 2 && s.Tablets.Unavailable == 0 })
	must(t, err)
	for key := range keptLogWrites {
		must(t, client.Set(t.Context(), fmt.Sprint(key), keptLogValue(key, true), 0).Err())
	}
	for _, n := range c.Nodes[:2] {
		eventually(t, "the kept log of "+n.Name, func() error {
			kept, err := n.Metric(t.Context(), "quord_log_kept_bytes")
			if err == nil && kept == 0 {
				err = fmt.Errorf("it has %v bytes", kept)
			}
			return err
		})
	}
	c.Stop()
	for _, n := range c.Nodes {
		must(t, openCopy(t, n).Groups(func(g kv.Group) error {
			t.Logf("%s has the entries %d to %d of group %d", n.Name, g.Start.Index+1, g.Last, g.ID)
			return nil
		}))
	}
	pack(t, c, keptLogArchive)
}
