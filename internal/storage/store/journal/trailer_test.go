package journal_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/storage/store/badsector"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// A sector turns into zeros or garbage, or loses its later writes. However many syncs have shared it, Open refuses the journal, or drops
// only the last sync and says so.
func TestADamagedSectorHidesNoEarlierSync(t *testing.T) {
	refused, torn := 0, 0
	rapid.Check(t, func(rt *rapid.T) {
		must := func(err error) {
			if err != nil {
				rt.Fatal(err)
			}
		}
		cfg := journal.Config{FS: vfs.NewMem(), Dir: "journal", FileBytes: 3 * badsector.Bytes}
		must(journal.Make(cfg.FS, cfg.Dir))
		j, err := journal.Open(cfg, 0, nil)
		must(err)
		// A first record of 4040 bytes ends with its sector.
		for _, size := range rapid.SliceOfN(rapid.SampledFrom([]int{1, 50, 100, 4040, 9000}), 1, 20).Draw(rt, "sizes") {
			number := j.Append(func(dst []byte) []byte { return append(dst, bytes.Repeat([]byte{1}, size)...) })
			if rapid.Bool().Draw(rt, "spilled") {
				must(j.SpillAll())
			}
			must(j.Sync(number))
		}
		must(j.Close())
		intact := rapid.SampledFrom([]int{0, 64, 512}).Draw(rt, "intact")
		garbage := bytes.Repeat([]byte{rapid.SampledFrom([]byte{0, 0xa5}).Draw(rt, "garbage")}, badsector.Bytes-intact)
		for _, name := range files(t, cfg.FS) {
			path := "journal/" + name
			whole := content(t, cfg.FS, path)
			for at := intact; at < len(whole); at += badsector.Bytes {
				damaged := bytes.Clone(whole)
				copy(damaged[at:], garbage)
				store(t, cfg.FS, path, damaged)
				again, err := journal.Open(cfg, 0, func(uint64, []byte) error { return nil })
				if errors.Is(err, journal.ErrDamaged) {
					refused++
					continue
				}
				must(err)
				lost := int(j.Last() - again.Last())
				if lost > 1 || again.Torn() != (lost == 1) {
					rt.Fatalf("%s, damage at %d: %d syncs are dropped, and Torn is %t", name, at, lost, again.Torn())
				}
				torn += lost
				must(again.Close())
			}
			store(t, cfg.FS, path, whole)
		}
	})
	if refused == 0 || torn == 0 {
		t.Errorf("%d journals were refused and %d torn, want some of each", refused, torn)
	}
}
