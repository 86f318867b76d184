package e2e

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// Each of three running nodes has a flipped bit in another value, so no replica could repair another. Each node mends its own file from
// the parity: no command fails, and no tablet is copied.
func TestAFlippedBitOnEachReplicaCostsNoWrite(t *testing.T) {
	t.Parallel()
	const keys, size = 4000, 8 << 10
	c := newCluster(t, cluster.Config{Tablets: 1})
	ctx := within(t, 3*time.Minute, "mending flipped bits")
	conn := redis.NewClient(&redis.Options{Addr: c.Nodes[0].Addr, MaxRetries: -1, ReadTimeout: time.Minute})
	defer conn.Close()
	value := func(i int) []byte {
		b := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(b) // never fails
		return b
	}
	forAll := func(command func(p redis.Pipeliner, i int)) (replies []redis.Cmder) {
		for first := 0; first < keys; first += 50 {
			p := conn.Pipeline()
			for i := range 50 {
				command(p, first+i)
			}
			some, err := p.Exec(ctx)
			if err != nil {
				t.Fatalf("the keys from %d on: %v\n%s", first, err, tails(c))
			}
			replies = append(replies, some...)
		}
		return replies
	}
	forAll(func(p redis.Pipeliner, i int) { p.Set(ctx, key("k", i), value(i), 0) })
	binary, err := cluster.Binary()
	must(t, err)
	for _, n := range c.Nodes { // the values get into files, and leave the caches
		must(t, n.Restart(ctx, binary))
	}
	healthy(t, c, c.Nodes[0], 3, time.Minute)
	for i, n := range c.Nodes {
		flipBit(t, n, value(keys / 4 * (i + 1))[100:164])
	}

	forAll(func(p redis.Pipeliner, i int) { p.Append(ctx, key("k", i), "+") })
	for i, reply := range forAll(func(p redis.Pipeliner, i int) { p.Get(ctx, key("k", i)) }) {
		if reply.(*redis.StringCmd).Val() != string(value(i))+"+" {
			t.Fatalf("%s has a wrong value", key("k", i))
		}
	}
	for _, n := range c.Nodes {
		until(ctx, t, func() bool {
			found, err := n.Metric(ctx, "quord_store_corruptions_total")
			return err == nil && found > 0
		}, func() string { return n.Name + " has found no damage" })
	}
	if copied, err := c.Metric(ctx, "quord_replicas_mended_total"); err != nil || copied > 0 {
		t.Errorf("%v replicas were copied, %v\n%s", copied, err, tails(c))
	}
	healthy(t, c, c.Nodes[0], 3, time.Minute)
}

// flipBit damages the first byte of a text in the blob files of a node.
func flipBit(t *testing.T, n *cluster.Node, text []byte) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(n.Dir, "store", "*.blob")) // the pattern is valid
	flipped := slices.DeleteFunc(files, func(name string) bool {
		content, _ := os.ReadFile(name) // a compaction may have removed it
		at := bytes.Index(content, text)
		if at < 0 {
			return true
		}
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		must(t, err)
		_, err = f.WriteAt([]byte{text[0] ^ 1}, int64(at))
		must(t, err)
		must(t, f.Close())
		return false
	})
	if len(flipped) == 0 {
		t.Fatalf("no blob file of %s has the value", n.Name)
	}
}
