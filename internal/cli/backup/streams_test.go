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
			s, rng := &stream{taking: all, tablet: admin.CutTablet{TimeMillis: tablet}}, rand.New(rand.NewPCG(uint64(tablet), 1))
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
		const pages = 5
		rng, s := rand.New(rand.NewPCG(seed, 1)), schedule{busy: map[string]*stream{}}
		var leaders, reading []string
		for i := range 1 + rng.IntN(3*maxInTurns) {
			nodes := strings.Fields(strings.Trim(fmt.Sprint(rng.Perm(12)[:1+rng.IntN(3)]), "[]"))
			s.left = append(s.left, &stream{tablet: admin.CutTablet{Index: int64(i), Nodes: nodes}})
			leaders = append(leaders, nodes[len(nodes)-1])
		}
		read, open := make([]int, len(leaders)), map[int64]bool{}
		for len(s.left)+len(reading) > 0 {
			for one := s.next(); one != nil; one = s.next() {
				i, node := one.tablet.Index, one.tablet.Nodes[0]
				if slices.Contains(reading, node) || len(reading) == maxStreams || len(one.tablet.Nodes) > 1 && node == leaders[i] {
					t.Fatalf("seed %d: %+v is read beside the tablets at %v", seed, one.tablet, reading)
				}
				if reading, open[i] = append(reading, node), true; len(open) > maxInTurns {
					t.Fatalf("seed %d: %d tablets take turns", seed, len(open))
				}
				if read[i]++; read[i] == pages {
					one.at.Section = parts.End
					delete(open, i)
				}
			}
			i := rng.IntN(len(reading))
			s.free(reading[i])
			reading = slices.Delete(reading, i, i+1)
		}
		if slices.Min(read) != pages || slices.Max(read) != pages {
			t.Errorf("seed %d: the tablets have had %v turns", seed, read)
		}
	}
}

// Each try at a node that hangs would cost a timeout.
func TestATabletDoesNotReturnToAFailedNode(t *testing.T) {
	one := &stream{tablet: admin.CutTablet{Nodes: []string{"good", "failed", "other"}}, stays: true}
	s := schedule{left: []*stream{one}, busy: map[string]*stream{"good": {at: parts.Cursor{Section: parts.End}}}}
	if s.next() != nil {
		t.Fatalf("the tablet is read at %s", one.tablet.Nodes[0])
	}
	if s.free("good"); s.next() != one {
		t.Error("the tablet is not read at its node")
	}
}
