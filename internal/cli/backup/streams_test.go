package backup

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/redis/parts"
)

// If the parts of two keys took turns in the files, or a key got the time of another tablet, the backup could not be restored.
func TestStreamsKeepThePartsOfAKeyTogether(t *testing.T) {
	const tablets, keys = 3, 30
	b := newBackup(bucket.Dir(t.TempDir()), 0, ownCluster)
	all := &taking{files: &writer{backup: b, further: 2}, meter: quiet.meter("copying", 0, 0)}
	var running sync.WaitGroup
	for tablet := int64(1); tablet <= tablets; tablet++ {
		running.Go(func() {
			s, rng := &stream{taking: all, time: tablet}, rand.New(rand.NewPCG(uint64(tablet), 1))
			defer s.release()
			var page []byte
			for key := range keys {
				n, element := 1+rng.Uint64N(4), "x"
				if key == keys/2 { // too large to be kept back
					n, element = 6, strings.Repeat("x", chunkSize/4)
				}
				for i := range n {
					page = listPart(fmt.Sprint(tablet, ":", key), i, i == n-1, element).Append(page)
					if len(element) == 1 && key < keys-1 && rng.IntN(3) > 0 {
						continue
					}
					if err := s.add(t.Context(), page); err != nil {
						t.Error(err)
					}
					page = nil
					runtime.Gosched()
				}
			}
		})
	}
	running.Wait()
	must(t, all.files.finish(t.Context()))
	var at int64
	must(t, b.Each(t.Context(), quiet, func(item parts.Item) (err error) {
		if item.Kind == parts.TimeItem {
			at, err = item.Time()
			return err
		}
		k, err := item.Key()
		if !strings.HasPrefix(string(k.Name), fmt.Sprint(at, ":")) {
			t.Errorf("the key %s has the time %d", k.Name, at)
		}
		return err
	}))
	if b.Keys != tablets*keys {
		t.Errorf("the backup has %d keys", b.Keys)
	}
}

// No tablet may be left out. A node that served two streams, or the tablet that it leads, would have less time for its clients.
func TestEachTabletIsReadAtAFreeFollower(t *testing.T) {
	for seed := range uint64(50) {
		rng, s := rand.New(rand.NewPCG(seed, 1)), schedule{busy: map[string]bool{}}
		var leaders, reading []string
		for i := range 1 + rng.IntN(20) {
			nodes := strings.Fields(strings.Trim(fmt.Sprint(rng.Perm(6)[:1+rng.IntN(3)]), "[]"))
			s.left, leaders = append(s.left, admin.CutTablet{Index: int64(i), Nodes: nodes}), append(leaders, nodes[len(nodes)-1])
		}
		copied := map[int64]bool{}
		take := func(done string) {
			tablet, found := s.next(done)
			if !found {
				return
			}
			node := tablet.Nodes[0]
			if copied[tablet.Index] || slices.Contains(reading, node) || len(tablet.Nodes) > 1 && node == leaders[tablet.Index] {
				t.Fatalf("seed %d: a stream gets %+v, beside those at %v", seed, tablet, reading)
			}
			copied[tablet.Index], reading = true, append(reading, node)
		}
		for range 4 {
			take("")
		}
		for len(reading) > 0 {
			i := rng.IntN(len(reading))
			done := reading[i]
			reading = slices.Delete(reading, i, i+1)
			take(done)
		}
		if len(copied) != len(leaders) {
			t.Errorf("seed %d: %d of %d tablets are copied", seed, len(copied), len(leaders))
		}
	}
}
