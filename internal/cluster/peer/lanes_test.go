package peer

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/cluster/links"
)

// bareConn returns a connection that has only its buffers.
func bareConn(nc *written, maxFrame int) *conn {
	settings := Settings{WriteTimeout: time.Second, MaxFrame: maxFrame}
	return &conn{t: &Transport{start: time.Now(), cfg: Config{Settings: settings}}, nc: nc, stats: &stats{}}
}

// Frames arrive whole and in the order of their lane, however they interleave.
func TestLanesKeepTheirOrder(t *testing.T) {
	sizes := rapid.SampledFrom([]int{0, 1, links.Piece - 5, links.Piece - 4, links.Piece - 3, 2*maxPiece - frameHeader, 200_000})
	rapid.Check(t, func(t *rapid.T) {
		nc := &written{}
		c := bareConn(nc, 1<<20)
		w := flusher{c: c}
		step := func() bool {
			c.out.take(nil)
			more, err := w.flushPieces()
			if err != nil {
				t.Fatal(err)
			}
			return more
		}
		var sent, got [links.Lanes][][]byte
		for i := range rapid.IntRange(1, 8).Draw(t, "frames") {
			lane := rapid.SampledFrom([]links.Lane{links.Long, links.Copy}).Draw(t, "lane")
			payload := append([]byte{byte(lane)}, bytes.Repeat([]byte{byte(i), 7, 9}, 70_000)[:sizes.Draw(t, "size")]...)
			if err := c.out.addTo(lane, payload, 1<<30); err != nil {
				t.Fatal(err)
			}
			sent[lane] = append(sent[lane], payload)
			for range rapid.IntRange(0, 2).Draw(t, "steps") {
				step()
			}
		}
		for step() {
		}
		for r := bufio.NewReader(&nc.stream); ; {
			k, payload, err := c.readFrame(r)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatalf("a frame of kind %d: %v", k, err)
			}
			if payload != nil {
				got[payload[0]] = append(got[payload[0]], payload)
			}
		}
		for lane := range sent {
			if !slices.EqualFunc(sent[lane], got[lane], bytes.Equal) {
				t.Fatalf("lane %d: %d frames were sent, and %d others arrived", lane, len(sent[lane]), len(got[lane]))
			}
		}
		if left := c.out.size(); left != 0 {
			t.Fatalf("%d bytes count as waiting", left)
		}
	})
}

// A vote or a short request passes a long value and a copy that are under way.
func TestShortFramesPassLongOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := openPair(t)
		mustSend(t, a, b.ID(), "block")
		if err := errors.Join(a.SendIn(links.Long, b.ID(), make([]byte, 8<<20)), a.SendIn(links.Copy, b.ID(), make([]byte, 4<<20))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(150 * time.Millisecond)
		if !a.Link(b.ID()).Sending() {
			t.Error("the long frame does not count as waiting")
		}
		mustSend(t, a, b.ID(), "short")
		close(b.unblock)
		for _, want := range []int{len("block"), len("short"), 4 << 20, 8 << 20} {
			if got := len(b.next(t, "receive").payload); got != want {
				t.Errorf("a frame of %d bytes has arrived, want %d", got, want)
			}
		}
		synctest.Wait()
		if l := a.Link(b.ID()); l.Sending() || !l.Occupied {
			t.Errorf("after a slow frame the link is %+v", l)
		}
		time.Sleep(time.Second)
		if a.Link(b.ID()).Occupied {
			t.Error("the link stays occupied")
		}
	})
}

// A vote passes a long published message, and later published messages do not. Afterwards these are short frames again.
func TestFramesInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := openPair(t)
		expect := func(err error, sizes ...int) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			for _, want := range sizes {
				if got := len(b.next(t, "receive").payload); got != want {
					t.Fatalf("a frame of %d bytes has arrived, want %d", got, want)
				}
			}
			synctest.Wait()
		}
		inOrder := func(size int) error { return a.SendInOrder(b.ID(), make([]byte, size)) }
		mustSend(t, a, b.ID(), "block")
		err := errors.Join(inOrder(1), inOrder(8<<20), inOrder(2), a.Send(b.ID(), []byte("vote")), inOrder(3))
		close(b.unblock)
		expect(err, len("block"), 1, len("vote"), 8<<20, 2, 3)

		before := a.Link(b.ID()).Queued
		expect(inOrder(6), 6)
		if l := a.Link(b.ID()); l.Queued != before || l.Sending() {
			t.Errorf("a short frame has taken the lane of long ones: %+v", l)
		}
	})
}

// No stream of pieces causes a panic, or a frame beyond the limit.
func FuzzReadPieces(f *testing.F) {
	whole := frameOf(kindData, []byte("hello, world"))
	f.Add(slices.Concat(frameOf(kindLongPiece, whole[:6]), frameOf(kindData, []byte("x")), frameOf(kindCopyPiece, whole), frameOf(kindLongPiece, whole[6:])))
	f.Add(slices.Concat(frameOf(kindLongPiece, whole[:2]), whole))
	f.Add(slices.Concat(frameOf(kindLongPiece, whole[:6]), frameOf(kindLongPiece, whole)))
	f.Add(frameOf(kindCopyPiece, frameOf(kindData, make([]byte, 200))[:20]))
	f.Fuzz(func(t *testing.T, stream []byte) {
		c, r, total := bareConn(nil, 128), bufio.NewReader(bytes.NewReader(stream)), 0
		for {
			_, payload, err := c.readFrame(r)
			if total += len(payload); len(payload) > 128 || total > len(stream) {
				t.Fatalf("a payload of %d bytes, and %d so far", len(payload), total)
			}
			if err != nil {
				return
			}
		}
	})
}
