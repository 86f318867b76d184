package sim

import (
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// Traffic counts what the nodes of a world have sent. Pings and pongs are not simulated; see Machine.Watched.
type Traffic struct {
	Frames, Bytes uint64
	// Messages and BytesOf count by the kind of message.
	Messages, BytesOf [0x80]uint64
}

func (t *Traffic) add(frame []byte) {
	t.Frames++
	t.Bytes += uint64(len(frame))
	if pubsub.IsFrame(frame) {
		return
	}
	for kind, size := range wire.Kinds(frame) {
		t.Messages[kind]++
		t.BytesOf[kind] += uint64(size)
	}
}

// Traffic returns the traffic since the world's start.
func (w *World) Traffic() Traffic { return w.network.traffic }

// Since returns the traffic after an earlier count.
func (t Traffic) Since(earlier Traffic) Traffic {
	t.Frames, t.Bytes = t.Frames-earlier.Frames, t.Bytes-earlier.Bytes
	for kind := range t.Messages {
		t.Messages[kind] -= earlier.Messages[kind]
		t.BytesOf[kind] -= earlier.BytesOf[kind]
	}
	return t
}
