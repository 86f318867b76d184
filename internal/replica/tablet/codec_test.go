package tablet

import (
	"bytes"
	"encoding/binary"
	"runtime"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"
)

// Decoders may allocate a bounded number of bytes per byte of input, plus a constant. A frame that claims to be
// larger than it is must not use up a node's memory.
const (
	allocPerByte = 128
	allocAlways  = 128 << 10
)

// bounded calls decode and fails if it allocates more than the size of the input allows.
func bounded(t testing.TB, size int, decode func()) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	decode()
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > uint64(allocPerByte*size+allocAlways) {
		t.Fatalf("%d bytes of input cost %d bytes of memory", size, took)
	}
}

func sealed(body []byte) []byte {
	return binary.BigEndian.AppendUint32(bytes.Clone(body), codec.Checksum(body))
}

// A decoder must reject damaged input without a panic. If it accepts the input, encoding the result must produce an
// equivalent message.
func FuzzMessage(f *testing.F) {
	for _, m := range someMessages() {
		f.Add(appendMessage(nil, m, extension{sent: time.Second, compared: comparedHead{7, 1 << 31, true}}))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var m *message
		var err error
		bounded(t, len(b), func() { m, err = decodeMessage(b) })
		if err != nil {
			return
		}
		if to, from, err := Destination(b); err != nil || to != m.GetTo() || from != m.GetFrom() {
			t.Fatalf("to %d from %d (%v), the message says to %d from %d", to, from, err, m.GetTo(), m.GetFrom())
		}
		again, err := decodeMessage(appendMessage(nil, &m.Message, m.ext))
		if err != nil || !proto.Equal(&m.Message, &again.Message) || m.ext != again.ext {
			t.Fatalf("%v became %v: %v", m, again, err)
		}
	})
}

func FuzzDescriptor(f *testing.F) {
	d := someDescriptor()
	f.Add(d.Append(nil))
	d.Joint = true
	f.Add(append(d.Append(nil), 0))
	f.Fuzz(func(t *testing.T, b []byte) {
		var d Descriptor
		var rest []byte
		var err error
		bounded(t, len(b), func() { d, rest, err = DecodeDescriptor(b) })
		if err != nil {
			return
		}
		again, none, err := DecodeDescriptor(d.Append(nil))
		if diff := cmp.Diff(d, again); err != nil || diff != "" || len(none) != 0 {
			t.Fatalf("%v: %s", err, diff)
		}
		if !bytes.HasSuffix(b, rest) {
			t.Fatal("what follows is not what followed")
		}
	})
}

// Add a valid checksum to the fuzzer's input. Otherwise no input would get past the check.
func FuzzHead(f *testing.F) {
	h := someHead()
	b := h.append(nil)
	f.Add(b[:len(b)-4])
	f.Fuzz(func(t *testing.T, b []byte) {
		var h *head
		var err error
		in := sealed(b)
		bounded(t, len(b), func() { h, err = decodeHead(in) })
		if err != nil {
			return
		}
		again, err := decodeHead(h.append(nil))
		if diff := diffHeads(h, again); err != nil || diff != "" {
			t.Fatalf("%v: %s", err, diff)
		}
	})
}

func FuzzChunk(f *testing.F) {
	f.Add([]byte{1, 2, 1, 'a', 1, 'b', 1, 'c', 0})
	f.Add([]byte{0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var ops []kv.Op
		var last bool
		var err error
		in := sealed(b)
		bounded(t, len(b), func() { ops, last, err = decodeChunk(in) })
		if err != nil {
			return
		}
		again := []byte{b2u(last)}
		again = binary.AppendUvarint(again, uint64(len(ops)))
		for _, op := range ops {
			again = codec.AppendBlob(codec.AppendBlob(again, op.Key), op.Value)
		}
		got, last2, err := decodeChunk(sealed(again))
		if diff := cmp.Diff(ops, got); err != nil || diff != "" || last != last2 {
			t.Fatalf("%v: %s", err, diff)
		}
	})
}

func someMessages() []*pb.Message {
	entries := []*pb.Entry{newEntry(8, 3, pb.EntryNormal, []byte("data")), newEntry(9, 3, pb.EntryConfChangeV2, nil)}
	var out []*pb.Message
	for _, kind := range []pb.MessageType{
		pb.MsgApp, pb.MsgAppResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote,
		pb.MsgPreVoteResp, pb.MsgTimeoutNow,
	} {
		m := newMessage()
		m.kind, m.from, m.to, m.term, m.logTerm, m.index, m.commit, m.rejHint = kind, 1, 2, 3, 3, 7, 300, 5
		m.reject = kind == pb.MsgAppResp
		if kind == pb.MsgApp {
			m.Entries = entries
		}
		if kind == pb.MsgVote {
			m.Context = []byte(campaignTransfer)
		}
		out = append(out, &m.Message)
	}
	return out
}

func someDescriptor() Descriptor {
	return Descriptor{Epoch: 9, NextID: 400, Replicas: []Replica{
		{1, nodeID(1), Voter}, {2, nodeID(2), Learner}, {300, nodeID(3), Outgoing}, {301, nodeID(4), Incoming}, {302, nodeID(5), Former},
	}}
}

func someHead() *head {
	return &head{
		applied: kv.Position{Index: 300, Term: 4}, descriptor: someDescriptor(),
		state: statemachine.State{Time: worldStart, TimeSets: 1, Sizes: statemachine.Sizes{Keys: statemachine.Counts{17, 0, 3}}},
	}
}

func diffHeads(a, b *head) string {
	return cmp.Diff(a, b, cmp.AllowUnexported(head{}), cmpopts.IgnoreUnexported(statemachine.State{}))
}

// Generators for the properties below.
var (
	drawBlob = rapid.SliceOfN(rapid.Byte(), 0, 40)
	drawNode = rapid.Custom(func(t *rapid.T) (id ident.NodeID) {
		copy(id[:], rapid.SliceOfN(rapid.Byte(), ident.Size, ident.Size).Draw(t, "node"))
		return id
	})
	drawDescriptor = rapid.Custom(func(t *rapid.T) Descriptor {
		d := Descriptor{Epoch: rapid.Uint64().Draw(t, "epoch"), Joint: rapid.Bool().Draw(t, "joint"), NextID: 1}
		for range rapid.IntRange(0, maxReplicas).Draw(t, "replicas") {
			id := d.NextID + rapid.Uint64Range(0, 1000).Draw(t, "gap")
			role := Role(rapid.IntRange(int(Learner), int(Outgoing)).Draw(t, "role"))
			d.Replicas = append(d.Replicas, Replica{id, drawNode.Draw(t, "node"), role})
			d.NextID = id + 1
		}
		return d
	})
)

// Every encoder and decoder round-trips. Otherwise replicas would diverge, or a restart would change the state.
func TestWhatIsWrittenIsRead(t *testing.T) {
	t.Run("message", func(t *testing.T) {
		kinds := someMessages()
		rapid.Check(t, func(t *rapid.T) {
			u := rapid.Uint64()
			m := newMessage()
			m.kind = kinds[rapid.IntRange(0, len(kinds)-1).Draw(t, "kind")].GetType()
			m.from, m.to, m.term, m.logTerm = u.Draw(t, "from"), u.Draw(t, "to"), u.Draw(t, "term"), u.Draw(t, "log term")
			m.index, m.commit, m.rejHint = u.Draw(t, "index"), u.Draw(t, "commit"), u.Draw(t, "hint")
			m.reject = rapid.Bool().Draw(t, "reject")
			if c := drawBlob.Draw(t, "context"); len(c) > 0 {
				m.Context = c
			}
			if m.kind == pb.MsgApp {
				for i := range rapid.IntRange(0, 9).Draw(t, "entries") {
					data := drawBlob.Draw(t, "data")
					if len(data) == 0 {
						data = nil
					}
					kind := rapid.SampledFrom([]pb.EntryType{pb.EntryNormal, pb.EntryConfChangeV2}).Draw(t, "kind")
					m.Entries = append(m.Entries, newEntry(m.index+1+uint64(i), u.Draw(t, "entry term"), kind, data))
				}
			}
			m.ext.sent = time.Duration(rapid.Int64Min(0).Draw(t, "sent"))
			if index := u.Draw(t, "compared"); index > 0 {
				m.ext.compared = comparedHead{index: index, known: rapid.Bool().Draw(t, "known")}
				if m.ext.compared.known {
					m.ext.compared.sum = rapid.Uint32().Draw(t, "sum")
				}
			}
			got, err := decodeMessage(appendMessage(nil, &m.Message, m.ext))
			if err != nil || !proto.Equal(&m.Message, &got.Message) || m.ext != got.ext {
				t.Fatalf("%v became %v: %v", &m.Message, got, err)
			}
		})
	})
	t.Run("head", func(t *testing.T) {
		rapid.Check(t, func(t *rapid.T) {
			u := rapid.Uint64()
			h := &head{
				applied: kv.Position{Index: u.Draw(t, "index"), Term: u.Draw(t, "term")}, descriptor: drawDescriptor.Draw(t, "descriptor"),
				state: statemachine.State{Time: rapid.Int64().Draw(t, "time"), TimeSets: u.Draw(t, "sets"), Changes: rapid.Uint32().Draw(t, "changes"), CrossSlot: rapid.Int64Min(0).Draw(t, "cross-slot"), Sizes: statemachine.Sizes{Keys: statemachine.Counts{rapid.Int64Min(0).Draw(t, "keys"), 7}}},
			}
			got, err := decodeHead(h.append(nil))
			if diff := diffHeads(h, got); err != nil || diff != "" {
				t.Fatalf("%v: %s", err, diff)
			}
		})
	})
}

// Missing or additional bytes are an error. They never yield a smaller valid value.
func TestNothingFollowsAndNothingIsMissing(t *testing.T) {
	h := someHead().append(nil)
	d := someDescriptor()
	chunk := sealed([]byte{1, 2, 1, 'a', 1, 'b', 1, 'c', 0})
	decoders := map[string]struct {
		whole  []byte
		decode func([]byte) error
	}{
		"message": {appendMessage(nil, someMessages()[0], extension{sent: 1, compared: comparedHead{7, 1 << 31, true}}), func(b []byte) error { _, err := decodeMessage(b); return err }},
		"head":    {h, func(b []byte) error { _, err := decodeHead(b); return err }},
		"sealed head": {h[:len(h)-4], func(b []byte) error {
			_, err := decodeHead(sealed(b))
			return err
		}},
		"chunk":        {chunk, func(b []byte) error { _, _, err := decodeChunk(b); return err }},
		"sealed chunk": {chunk[:len(chunk)-4], func(b []byte) error { _, _, err := decodeChunk(sealed(b)); return err }},
		"descriptor": {d.Append(nil), func(b []byte) error {
			_, rest, err := DecodeDescriptor(b)
			if err == nil && len(rest) > 0 {
				return errDescriptor // the caller has to check for remaining bytes
			}
			return err
		}},
	}
	for name, d := range decoders {
		if err := d.decode(d.whole); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for n := range len(d.whole) {
			if d.decode(d.whole[:n]) == nil {
				t.Errorf("%s: %d of %d bytes were taken for all", name, n, len(d.whole))
			}
		}
		if d.decode(append(bytes.Clone(d.whole), 0)) == nil {
			t.Errorf("%s: a byte too many went unnoticed", name)
		}
	}
}

// A count that exceeds the input causes no allocation.
func TestLargePromisesCostNothing(t *testing.T) {
	m := appendMessage(nil, someMessages()[1], extension{})
	m = append(m[:len(m)-1], binary.AppendUvarint(nil, 1<<40)...)
	bounded(t, len(m), func() {
		if _, err := decodeMessage(m); err == nil {
			t.Error("a message with a trillion entries was taken")
		}
	})
}
