package peer

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// The tests below run in virtual time, over pipes.

// openDistant starts two connected nodes that are distant to each other.
func openDistant(t *testing.T, change ...func(*Config)) (p *pipes, a, b *node) {
	t.Helper()
	p, keys := newPipes(), testKeys(2)
	a, b = openPiped(t, p, keys[0], "a"), openPiped(t, p, keys[1], "b", change...)
	a.SetDistant([]ident.NodeID{b.ID()})
	b.SetDistant([]ident.NodeID{a.ID()})
	if _, err := a.DialSeed(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	a.next(t, "connected")
	b.next(t, "connected")
	return p, a, b
}

func TestBackgroundFramesCauseNoPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := openDistant(t)
		for range 10 {
			time.Sleep(8*time.Second + time.Millisecond)
			if err := errors.Join(a.SendBackground(b.ID(), []byte("x")), b.SendBackground(a.ID(), []byte("x"))); err != nil {
				t.Fatal(err)
			}
			a.next(t, "receive")
			b.next(t, "receive")
		}
		synctest.Wait()
		if m := a.Metrics().Peers[0]; m.BytesOut != 10*(frameHeader+1) || m.BytesIn != m.BytesOut {
			t.Errorf("%d bytes out and %d in for ten frames of one byte", m.BytesOut, m.BytesIn)
		}
	})
}

// Each reason to ping a distant node reveals its silence in time, and none closes a connection that works.
func TestSilenceOfADistantNode(t *testing.T) {
	for name, c := range map[string]struct {
		reason func(b *node, a ident.NodeID, all *atomic.Bool)
		within time.Duration
		late   int32
	}{
		"a request":   {func(b *node, a ident.NodeID, _ *atomic.Bool) { _ = b.Send(a, nil) }, 1200 * time.Millisecond, 1},
		"a suspicion": {func(b *node, a ident.NodeID, _ *atomic.Bool) { b.Suspect(a) }, 700 * time.Millisecond, 0},
		"a probe":     {func(b *node, _ ident.NodeID, _ *atomic.Bool) { b.ProbeAll() }, 1200 * time.Millisecond, 0},
		"a cache":     {func(_ *node, _ ident.NodeID, all *atomic.Bool) { all.Store(true) }, 1200 * time.Millisecond, 1},
		"none":        {func(*node, ident.NodeID, *atomic.Bool) {}, 13500 * time.Millisecond, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var all atomic.Bool
				var late atomic.Int32
				p, a, b := openDistant(t, func(cfg *Config) { cfg.WatchAll, cfg.Late = all.Load, func(ident.NodeID) { late.Add(1) } })
				c.reason(b, a.ID(), &all)
				time.Sleep(time.Minute + 10*time.Millisecond)
				all.Store(false)
				time.Sleep(3 * time.Second)
				b.quiet(t)
				p.last().tear(p.last().near) // a notices it, b does not
				began := time.Now()
				c.reason(b, a.ID(), &all)
				e := <-b.events
				if took := time.Since(began); !errors.Is(e.err, ErrSilent) || took > c.within || late.Load() != c.late {
					t.Errorf("%v after %v and %d calls of Late, want ErrSilent within %v and %d", e.err, took, late.Load(), c.within, c.late)
				}
			})
		})
	}
}

// A node that only receives, or whose handler is slow, keeps the connection to a distant node that watches it.
func TestAWatchedDistantNodeStaysConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := openDistant(t)
		for range 100 {
			mustSend(t, a, b.ID(), "x")
			b.next(t, "receive")
			time.Sleep(30 * time.Millisecond)
		}
		mustSend(t, a, b.ID(), "block")
		time.Sleep(8 * time.Second) // less than WriteTimeout
		close(b.unblock)
		b.next(t, "receive")
		a.quiet(t)
		b.quiet(t)
	})
}
