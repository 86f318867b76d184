package sim

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// With long values and a slow network, a snapshot travels in several chunks while other events happen. In the default
// world a snapshot is a single chunk, and no fault interrupts it.
func TestLongValues(t *testing.T) {
	short.Skip(t, short.Size)
	t.Parallel()
	opts := Options{
		Config: Config{Seed: 13, Tablets: 2, Bandwidth: 8 << 20, Quiet: true}, Nodes: 4, Length: 90 * time.Second, Fill: 4 << 20,
		Mix: newMix(t, "join,replace,midway,power"), ValueBytes: 500_000, Collections: true,
	}.withDefaults()
	r := prepare(opts)
	halves, looks := 0, 0
	var look func()
	look = func() {
		looks++
		for _, m := range r.w.Running() {
			if m.staged() > 0 {
				halves++
			}
		}
		r.w.after(100*ms, look)
	}
	look()
	var settled time.Duration
	if err := r.live(t.Context(), Draw(opts), &settled); err != nil {
		t.Fatal(err)
	}
	if len(r.w.violations) > 0 {
		t.Errorf("%v", r.w.violations)
	}
	if halves == 0 {
		t.Errorf("in %d looks no snapshot was ever half there", looks)
	}
	if r.load.woken == 0 {
		t.Error("no client waited for an element and was told of one")
	}
	t.Logf("half a snapshot in %d of %d looks at all machines", halves, looks)
}
