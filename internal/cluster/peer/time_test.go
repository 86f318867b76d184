package peer

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"
)

// The tests below run in virtual time, over pipes.

// The other end may disappear without closing the connection, for example because a cable is unplugged. Without the
// detection of silence, requests to it would hang.
func TestSilenceEndsAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, a, b := openPair(t)
		// Keepalive frames alone keep the connection. No ping is due at the moment of the cut.
		time.Sleep(time.Minute + 10*time.Millisecond)
		a.quiet(t)
		b.quiet(t)
		last := time.Now()
		p.last().tear(p.last().near) // a notices it, b does not
		if e := a.next(t, "disconnected"); !errors.Is(e.err, ErrHungUp) {
			t.Errorf("the near side heard %v", e.err)
		}
		if e := b.next(t, "disconnected"); !errors.Is(e.err, ErrSilent) {
			t.Errorf("the far side heard %v, want ErrSilent", e.err)
		}
		if took := time.Since(last); took > 1500*time.Millisecond {
			t.Errorf("silence was noticed after %v, want at most Silence and two pings", took)
		}
	})
}

// The time in which the handler runs does not count as silence of the other node.
func TestOwnSlownessIsNotSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := openPair(t)
		mustSend(t, a, b.ID(), "block")
		time.Sleep(8 * time.Second) // less than WriteTimeout
		close(b.unblock)
		b.next(t, "receive")
		time.Sleep(8 * time.Second)
		a.quiet(t)
		b.quiet(t)
	})
}

// If a node accepts no more data, the connection ends, and the memory of the waiting frames is freed.
func TestStalledConnectionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := openPair(t)
		mustSend(t, a, b.ID(), "block")
		for range 100 {
			mustSend(t, a, b.ID(), "%100000d", 0)
		}
		if e := a.next(t, "disconnected"); !errors.Is(e.err, ErrStalled) {
			t.Errorf("heard %v, want ErrStalled", e.err)
		}
		close(b.unblock)
	})
}

// If one side has lost the connection and the other has not noticed, they reconnect immediately, without waiting for
// Silence. This works for the senior and the junior.
func TestHalfOpenConnectionIsReplaced(t *testing.T) {
	for loser, name := range []string{"senior", "junior"} {
		t.Run(name+" loses it", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, keys := newPipes(), testKeys(2)
				a, b := openPiped(t, p, keys[loser], "a"), openPiped(t, p, keys[1-loser], "b")
				a.SetPeer(b.ID(), "b")
				a.next(t, "connected")
				b.next(t, "connected")
				lost := time.Now()
				p.last().tear(p.last().near)
				a.next(t, "disconnected")
				a.next(t, "connected")
				if e := b.next(t, "disconnected"); !errors.Is(e.err, ErrReplaced) {
					t.Errorf("the other side heard %v, want ErrReplaced", e.err)
				}
				b.next(t, "connected")
				if took := time.Since(lost); took > 100*time.Millisecond {
					t.Errorf("connected again after %v", took)
				}
				mustSend(t, b, a.ID(), "hello")
				a.next(t, "receive")
			})
		})
	}
}

// A restarted process can connect immediately, even if the connection of the previous process still seems alive.
func TestRestartedProcessReplacesItsConnection(t *testing.T) {
	for restarted, name := range []string{"senior", "junior"} {
		t.Run(name+" restarts", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, keys := newPipes(), testKeys(2)
				a, b := openPiped(t, p, keys[restarted], "a"), openPiped(t, p, keys[1-restarted], "b")
				a.SetPeer(b.ID(), "b")
				a.next(t, "connected")
				b.next(t, "connected")
				p.last().tear(p.last().near)
				if err := a.Close(); err != nil {
					t.Fatal(err)
				}
				a = openPiped(t, p, keys[restarted], "a")
				a.SetPeer(b.ID(), "b")
				a.next(t, "connected")
				if e := b.next(t, "disconnected"); !errors.Is(e.err, ErrReplaced) {
					t.Errorf("heard %v, want ErrReplaced", e.err)
				}
				b.next(t, "connected")
			})
		})
	}
}

// A node reconnects soon after the other one is back, but does not flood it with attempts for hours.
func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, keys := newPipes(), testKeys(2)
		a := openPiped(t, p, keys[0], "a")
		began := time.Now()
		a.SetPeer(idOf(keys[1]), "b")
		time.Sleep(time.Minute)
		synctest.Wait()
		p.mu.Lock()
		dials := p.dials
		p.mu.Unlock()
		if wait := dials[0].Sub(began); wait > 10*time.Millisecond {
			t.Errorf("the first attempt came after %v", wait)
		}
		if n := len(dials); n < 60 || n > 130 {
			t.Errorf("%d attempts in a minute, want about one a second", n)
		}
		for i := range dials[1:] {
			if wait := dials[i+1].Sub(dials[i]); wait > time.Second {
				t.Errorf("attempt %d came %v after the one before it", i+1, wait)
			}
		}
		// When the node is up again, it is found within the maximum wait.
		b := openPiped(t, p, keys[1], "b")
		up := time.Now()
		a.next(t, "connected")
		b.next(t, "connected")
		if wait := time.Since(up); wait > time.Second {
			t.Errorf("found after %v", wait)
		}
		// After a longer connection, the first attempt is quick again.
		time.Sleep(2 * time.Second)
		gone := time.Now()
		p.last().tear(p.last().near)
		a.next(t, "disconnected")
		a.next(t, "connected")
		if wait := time.Since(gone); wait > 20*time.Millisecond {
			t.Errorf("connected again after %v", wait)
		}
	})
}

// A new address is tried immediately, without waiting for the backoff of the old one.
func TestNewAddressIsTriedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, keys := newPipes(), testKeys(2)
		a, b := openPiped(t, p, keys[0], "a"), openPiped(t, p, keys[1], "b")
		a.SetPeer(b.ID(), "nowhere")
		time.Sleep(time.Minute)
		moved := time.Now()
		a.SetPeer(b.ID(), "b")
		a.next(t, "connected")
		if wait := time.Since(moved); wait > 20*time.Millisecond {
			t.Errorf("connected after %v", wait)
		}
	})
}

// Two nodes that cannot keep a connection do not reconnect all the time.
func TestShortLivedConnectionsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, keys := newPipes(), testKeys(2)
		a, b := openPiped(t, p, keys[0], "a"), openPiped(t, p, keys[1], "b")
		a.SetPeer(b.ID(), "b")
		began := time.Now()
		connects := 0
		for time.Since(began) < time.Minute {
			a.next(t, "connected")
			b.next(t, "connected")
			connects++
			p.last().near.Close()
			a.next(t, "disconnected")
			b.next(t, "disconnected")
		}
		if connects > 150 {
			t.Errorf("%d connections in a minute, each lost at once", connects)
		}
	})
}

// RTT is the round-trip time to the other node.
func TestRoundTripIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := openPair(t)
		time.Sleep(10*time.Second + time.Millisecond)
		m := a.Metrics().Peers[0]
		if m.ID != b.ID() || !m.Connected || m.Connects != 1 || m.BytesIn == 0 || m.BytesOut == 0 {
			t.Errorf("metrics are %+v", m)
		}
		// In virtual time, a pipe has no latency, so the test passes samples directly.
		c := (*a.live.Load())[b.ID()]
		for _, sample := range []time.Duration{-1, 8 * time.Millisecond, 16 * time.Millisecond, 2 * time.Hour} {
			if sample == 8*time.Millisecond {
				c.rtt.Store(0)
			}
			c.measure(sample)
		}
		if got := a.Metrics().Peers[0].RTT; got != 9*time.Millisecond {
			t.Errorf("the smoothed round trip of 8 and 16 ms is %v, want 9ms", got)
		}
	})
}

// A client that opens a connection and does not complete the handshake is disconnected.
func TestHandshakeHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, keys := newPipes(), testKeys(1)
		a := openPiped(t, p, keys[0], "a")
		nc, err := p.dial(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if _, err := nc.Read(make([]byte, 1)); err == nil {
			t.Error("the acceptor spoke first")
		}
		if took := time.Since(began); took != 3*time.Second {
			t.Errorf("closed after %v, want HandshakeTimeout", took)
		}
		synctest.Wait()
		if got := a.Metrics().Failed; got != 1 {
			t.Errorf("%d handshakes failed, want 1", got)
		}
	})
}

// Waits grow, stay below the maximum, and are never close to zero.
func TestBackoffBounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		least := time.Duration(rapid.Int64Range(1, int64(time.Minute)).Draw(t, "least"))
		most := least + time.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "more"))
		b := backoff{least: least, most: most}
		if d := b.next(); d < 0 || d >= least {
			t.Fatalf("the first wait is %v, want less than %v", d, least)
		}
		turn := least
		for range 80 {
			turn = min(2*turn, most)
			if d := b.next(); d < turn/2 || d > turn {
				t.Fatalf("a wait of %v, want %v to %v", d, turn/2, turn)
			}
		}
	})
}
