//go:build record

package upgrade

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// addGainsOfFormat6 stores sketches, long bitmaps, an index with rules, a changed weight, and the new settings.
func addGainsOfFormat6(t *testing.T, c *cluster.Cluster) {
	n := c.Nodes[0]
	w := writer{t, n, 0}
	w.sketchesAndBitmaps("")
	w.line("ft.create recent prefix 1 book: filter @year>1992 score_field score language_field language schema year numeric sortable")
	w.line("config set redis-version 8.0.0 notify-keyspace-events EhoS")
	quord(t, c, n, "set", "pipelines", "unordered")
	id, err := c.ID(t.Context(), n, c.Nodes[1])
	must(t, err)
	quord(t, c, n, "set", "weight", id+"=1.5")
}

// sketchesAndBitmaps writes a small and a large sketch of each type, a sparse bitmap, and one that is longer than any value.
func (w writer) sketchesAndBitmaps(prefix string) {
	for _, size := range []int{20, 20_000} {
		cuckoo, counts, top := fmt.Sprint(prefix, "cuckoo:", size), fmt.Sprint(prefix, "counts:", size), fmt.Sprint(prefix, "top:", size)
		w.do("cf.reserve", cuckoo, size)
		w.do("cms.initbydim", counts, size, 4)
		w.do("topk.reserve", top, 5, size, 3, 0.9)
		w.do("eval", `for i = 1, 60 do
			redis.call('cf.add', KEYS[1], 'e' .. i) redis.call('cms.incrby', KEYS[2], 'e' .. i, i) redis.call('topk.incrby', KEYS[3], 'e' .. i, i)
		end return redis.call('cf.del', KEYS[1], 'e2')`, 3, cuckoo, counts, top)
		w.do("pexpireat", top, farAway)
	}
	for _, bit := range []int64{7, 401_414_245, 1<<32 - 1} {
		w.do("setbit", prefix+"bitmap:long", bit, 1)
	}
	w.do("setbit", prefix+"bitmap:sparse", 9_000_000, 1)
	w.do("bitop", "or", prefix+"bitmap:sparse", prefix+"bitmap:sparse", "bitmap")
}

// changeGainsOfFormat6 changes them for the archive.
func changeGainsOfFormat6(w writer) {
	w.sketchesAndBitmaps("later:")
	for _, line := range []string{
		"copy bitmap:long later:copied", "setbit bitmap:long 401414245 0", "copy cuckoo:20000 later:cuckoo", "cf.del cuckoo:20 e3",
		"cms.merge counts:20 2 counts:20 later:counts:20", "topk.add top:20 e1 e2", "lmovem list:600 later:moved left right count 3 bulk",
	} {
		w.line(line)
	}
}
