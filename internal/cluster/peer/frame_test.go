package peer

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"testing"

	"pgregory.net/rapid"
)

func frameOf(k kind, payload []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, header(k, len(payload))), payload...)
}

// All frames arrive unaltered, and the stream ends cleanly between two frames.
func TestFramesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		payloads := rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 0, 300), 0, 20).Draw(t, "payloads")
		var o outbox
		for _, p := range payloads {
			if err := o.add(p, 1<<20); err != nil {
				t.Fatal(err)
			}
		}
		_, data, _ := o.take(nil)
		// Pieces end at the end of a frame, so that a keepalive frame can follow.
		limit := rapid.IntRange(1, 1000).Draw(t, "limit")
		var stream []byte
		for len(data) > 0 {
			n := completeFrames(data, limit)
			if n > limit && n > frameHeader+300 {
				t.Fatalf("a piece of %d bytes, want at most %d or one frame", n, limit)
			}
			stream = append(append(stream, data[:n]...), appendKeepalive(nil, kindPing, 42)...)
			data = data[n:]
		}
		r := bufio.NewReader(bytes.NewReader(stream))
		for i := 0; ; {
			k, payload, err := readFrame(r, 300)
			switch {
			case err == io.EOF:
				if i != len(payloads) {
					t.Fatalf("%d frames arrived, want %d", i, len(payloads))
				}
				return
			case err != nil:
				t.Fatal(err)
			case k == kindPing:
				if keepaliveTime(payload) != 42 {
					t.Fatalf("a ping of time %d, want 42", keepaliveTime(payload))
				}
			case !bytes.Equal(payload, payloads[i]):
				t.Fatalf("frame %d is %q, want %q", i, payload, payloads[i])
			default:
				i++
			}
		}
	})
}

// A frame that is cut off is not mistaken for the end of the stream.
func TestCutFramesAreRefused(t *testing.T) {
	whole := frameOf(kindData, []byte("an entry for a log"))
	for n := 1; n < len(whole); n++ {
		if _, _, err := readFrame(bufio.NewReader(bytes.NewReader(whole[:n])), 1<<20); err != io.ErrUnexpectedEOF {
			t.Errorf("cut after %d bytes: %v, want io.ErrUnexpectedEOF", n, err)
		}
	}
}

// A frame with an invalid length is refused before memory is allocated for it.
func TestOversizedFramesTakeNoMemory(t *testing.T) {
	claim := frameOf(kindData, make([]byte, 1<<20))[:frameHeader]
	for name, stream := range map[string][]byte{
		"data": claim, "ping": frameOf(kindPing, make([]byte, 9)), "unknown": frameOf(kindCopyPiece+1, nil),
	} {
		r := bufio.NewReader(bytes.NewReader(stream))
		if _, _, err := readFrame(r, 1<<20-1); !errors.Is(err, ErrFrame) {
			t.Errorf("%s: %v, want ErrFrame", name, err)
		}
	}
}

// Keepalive frames are written first and do not accumulate, and the memory of a burst is freed.
func TestOutbox(t *testing.T) {
	var o outbox
	for i := range 5 {
		o.queueKeepalive(kindPing, int64(i))
		o.queueKeepalive(kindPong, int64(10+i))
	}
	if err := o.add([]byte("data"), 8); err != nil {
		t.Fatal(err)
	}
	if err := o.add(nil, 8); err != ErrQueueFull {
		t.Errorf("one byte too many: %v, want ErrQueueFull", err)
	}
	control, data, _ := o.take(nil)
	want := appendKeepalive(appendKeepalive(nil, kindPing, 4), kindPong, 14)
	if !bytes.Equal(control, want) || !bytes.Equal(data, frameOf(kindData, []byte("data"))) {
		t.Errorf("taken: %x, %x", control, data)
	}
	if err := o.add(nil, 8); err != ErrQueueFull {
		t.Errorf("frames that are being written count too: %v, want ErrQueueFull", err)
	}
	o.written(data)
	if err := o.add(make([]byte, 1<<20), 2<<20); err != nil {
		t.Fatal(err)
	}
	_, data, _ = o.take(nil)
	o.written(data)
	if o.spare != nil {
		t.Errorf("a buffer of %d bytes was kept", cap(o.spare))
	}
	o.close()
	if err := o.add(nil, 8); err != ErrNoConnection {
		t.Errorf("after close: %v, want ErrNoConnection", err)
	}
}

// Senders must not append to a buffer that is being written. This could happen after a ping on an idle connection.
func TestOutboxBuffersAreApart(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var o outbox
		var taken, want []byte // the buffer of the writer, and its expected content
		frame := byte(0)
		for range rapid.IntRange(10, 100).Draw(t, "steps") {
			switch rapid.SampledFrom([]string{"add", "beat", "take", "written"}).Draw(t, "step") {
			case "add":
				frame++
				if err := o.add(bytes.Repeat([]byte{frame}, 20), 1<<20); err != nil {
					t.Fatal(err)
				}
			case "beat":
				o.queueKeepalive(kindPing, 1)
			case "take":
				if want == nil {
					_, taken, _ = o.take(nil)
					want = append([]byte{}, taken...)
				}
			case "written":
				if want != nil {
					o.written(taken)
					taken, want = nil, nil
				}
			}
			if !bytes.Equal(taken, want) {
				t.Fatalf("a buffer changed while it was written: %x, was %x", taken, want)
			}
		}
	})
}

// For any input, the reader consumes no more than one frame at a time, and returns exactly the bytes that were sent.
func FuzzReadFrame(f *testing.F) {
	f.Add(frameOf(kindData, []byte("hello")))
	f.Add(append(frameOf(kindData, nil), appendKeepalive(nil, kindPong, -1)...))
	f.Add(frameOf(kindData, make([]byte, 200))[:50])
	f.Add([]byte{0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, stream []byte) {
		r := bufio.NewReader(bytes.NewReader(stream))
		var again []byte
		for {
			k, payload, err := readFrame(r, 128)
			if err != nil {
				if err == io.EOF && !bytes.Equal(again, stream) {
					t.Fatalf("%x was read as %x", stream, again)
				}
				break
			}
			if len(payload) > 128 {
				t.Fatalf("a payload of %d bytes", len(payload))
			}
			again = append(again, frameOf(k, payload)...)
		}
		if !bytes.HasPrefix(stream, again) {
			t.Fatalf("%x was read as %x", stream, again)
		}
	})
}

// readFrame reads one frame, or one piece as it is.
func readFrame(r *bufio.Reader, limit int) (kind, []byte, error) {
	k, n, err := readHeader(r, limit)
	if err != nil {
		return 0, nil, err
	}
	payload, err := readPayload(r, n)
	return k, payload, err
}
