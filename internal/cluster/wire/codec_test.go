package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/bootstrap"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/redis/request"
	"pgregory.net/rapid"
)

func nodeID(i int) (id ident.NodeID) {
	binary.BigEndian.PutUint64(id[:], uint64(i+1)*0x0101010101010101)
	return id
}

// someMessages returns one message of each kind except Raft.
func someMessages() []Message {
	return []Message{
		&Request{ID: 300, Tablet: 7, Write: true, Boot: 2, Number: 9, Low: 8, Commands: []byte("commands")},
		&Request{ID: 301, Tablet: 1<<32 - 1, Commands: []byte{}},
		&Request{ID: 302, Tablet: 8, Forward: true, Commands: []byte{}},
		&Request{ID: 303, Tablet: 9, Write: true, ForwardedFor: ident.NodeID{7}, Boot: 1, Number: 2, Low: 1, Commands: []byte("c")},
		&Request{ID: 305, Write: true, Copies: 2, Left: 3999 * time.Millisecond, Boot: 1, Number: 2, Low: 1, Commands: []byte("c")},
		&Request{ID: 304, Tablet: 9, Quorum: true, Replicas: 2, Commands: []byte("c")},
		&ReplicaRead{ID: 1 << 40, Tablet: 9, Known: request.Known{End: 5, Layout: request.AnyLayout}, Applied: 300, Index: 301, Commands: []byte("c")},
		&ReplicaReply{ID: 1 << 40, Outcome: request.Done, Replica: 3, Epoch: 4, Applied: 300, Pending: 301, Replies: []byte("r")},
		&Request{ID: 304, Tablet: 9, Write: true, ForwardedFor: ident.NodeID{7}, Copies: 3, Yields: true, Boot: 1, Number: 2, Low: 1, Commands: []byte("c")},
		&Response{ID: 300, Outcome: request.Done, Leader: nodeID(1), Epoch: 4, Applied: 1000, Replies: []byte("replies")},
		&Response{ID: 299, Outcome: request.Done, Applied: 1000, Replies: []byte("replies"), Lookups: Lookups{Found: 300, Missed: 1}},
		&Response{ID: 301, Outcome: request.Invalid, Text: "why"},
		Ring{&ring.Message{Kind: 1, Seq: 300}},
		&NodeStatus{Wall: 1_700_000_000_000, Revision: 1, Leads: 3, Holds: 4, UnderReplicated: 5, Moving: 6, Keys: 700, ClockSteady: 90, TimeOffset: -70_000, TabletsOff: 3, ClockSynced: true, Closing: true, DiskFull: true, LeadsSystem: true, Corrupt: 8, Disputed: 9, Oversized: 2, Disconnected: []ident.NodeID{{1}, {2}}, SlowScript: "f", ScriptMicros: 900, Tablets: []byte("t"), Kept: KeptSlot{7, 8, 900}, Lanes: 8, Idle: 350, Collection: Collection{"k", 1, 2, 300, 4000}},
		&RepairRequest{Tablet: 1023, Index: 1 << 40},
		&Survey{Ticket: 300},
		&Response{ID: 298, Outcome: request.Done, Applied: 1000, Replies: []byte("replies"), Time: 1_700_000_000_000},
		&NodeStatus{Version: "v", Hints: Hints{Own: 300, Copies: 2}, Rejected: Rejected{Kept: 5, Lost: 1}, Transactions: Transactions{Independent: 7, Unordered: 9, Parallel: 8}, Growth: Growth{Pipelined: 400}},
		&NodeStatus{Version: "v", Growth: Growth{DiskUsed: 51, Need: 2, Veto: 1, Tablet: 8192, Families: []Family{{Prefix: "bull:mail:", Rate: 300, All: 900, Tied: true}, {Prefix: "queue", Rate: 10}}}},
		&Request{ID: 307, Known: request.Known{Coordinated: true}, Write: true, Urgent: true, Left: time.Second, Boot: 2, Number: 9, Low: 8, Commands: []byte("commands")},
		&Request{ID: 306, Tablet: 7, Write: true, First: true, Copies: 2, Boot: 2, Number: 9, Low: 8, Commands: []byte("commands")},
		&Response{ID: 306, Outcome: request.Done, Applied: 1000, Replies: []byte("replies"), Dry: true},
		&Response{ID: 307, Outcome: request.Done, Applied: 1000, Replies: []byte("replies"), Lookups: Lookups{Missed: 1}, Time: 5, Dry: true},
		&HintCopy{Ticket: 1 << 40, Hints: []byte("hints")},
		&HintAck{Ticket: 1 << 40, Stored: true},
		&HintNotice{News: HintsTimely, Number: 300, Stream: []byte("stream")},
		&PreviewRequest{Ticket: 300, Slot: 16383, Commands: []byte("c")},
		&PreviewReply{Ticket: 300, Reply: []byte("r")},
		&LogFloor{Tablet: 300, Index: 1 << 40},
		&Lag{Node: nodeID(1), Tablets: 3, Copies: 1, Tablet: 300, Bytes: 1 << 33, Rate: 1 << 20},
		&NodeStatus{Version: "v", History: 300, Search: []byte("summary")},
		&NodeStatus{Version: "v", Links: []Link{{Node: nodeID(1), RoundTrip: 150 * time.Millisecond, Rate: 5000}, {Node: nodeID(2), RoundTrip: time.Microsecond}}},
		&NodeStatus{Version: "v", Scrub: Scrub{LaterRound, 300}, Disk: Disk{Size: 1 << 40, Free: 300, Stored: 2, Data: 1, Declines: true, Sync: time.Hour}, LeaveAwaits: []ident.NodeID{nodeID(1)}},
		&KeysRequest{Ticket: 300, Shares: []byte("keys")},
		&KeysReply{Ticket: 300, Shares: []byte("values")},
		&IndexSurvey{Ticket: 300},
		&IndexReport{Ticket: 300, Indexes: []byte("indexes")},
		&Invalidations{Origin: 1 << 63, Number: 300},
		&Work{Command: 1 << 63, Work: 300},
		&Busy{Milliseconds: 1750},
		&Part{Transfer: 300, Size: 1 << 30, Offset: 1 << 22, Data: []byte("data")},
		&PartRequest{Transfer: 300, Offset: 1 << 22},
		&Report{Ticket: 300, Revision: 12, Tablets: []byte("tablets")},
		Bootstrap{&bootstrap.State{
			List: []string{"10.0.0.1:1", "10.0.0.2:1"}, Seat: 1, Ballot: bootstrap.Ballot{Node: nodeID(1), Boot: 1 << 20, Attempt: 3},
			Asks: true, Able: true, Vote: bootstrap.Ballot{Node: nodeID(2), Boot: 7, Attempt: 1},
		}},
		&ProcessReport{Node: nodeID(3), Account: []byte("account")},
		RegistryRequest{},
		RegistryRequest{Have: 300},
		&RegistryChanges{Encoded: []byte("{}")},
		&Suspicion{Node: nodeID(3)},
		&Registry{Encoded: []byte("registry")},
		&DescriptorRequest{Tablet: 5},
		&DescriptorResponse{Tablet: 5, Leader: nodeID(2), Applied: 300, Descriptor: []byte("descriptor")},
		&SnapshotOffer{Transfer: 1 << 40, Tablet: 5, Replica: 3, Head: []byte("head")},
		&SnapshotChunk{Transfer: 1 << 40, Seq: 1, Data: []byte("data")},
		&SnapshotAck{Transfer: 1 << 40, Seq: 1, State: Receiving},
	}
}

// framed encodes the messages into frames with an outbox and returns the frames joined.
func framed(messages ...any) []byte {
	o := NewOutbox()
	for _, m := range messages {
		if r, ok := m.(Raft); ok {
			o.Raft(nodeID(0), r.Tablet, false, r.Body)
			continue
		}
		o.Add(nodeID(0), false, m.(Message))
	}
	var frame []byte
	o.BeforeSync(func(_ ident.NodeID, f []byte) { frame = append(frame, f...) })
	return frame
}

// apart decodes a frame and copies its messages.
func apart(frame []byte) (messages []any, err error) {
	err = Each(frame, func(m any) error {
		messages = append(messages, m)
		return nil
	})
	return messages, err
}

// A corrupt or malicious frame causes an error wrapping ErrDamaged: no panic, and memory only in proportion to its
// length. Accepted messages survive another round of encoding and decoding unchanged.
func FuzzEach(f *testing.F) {
	for _, m := range someMessages() {
		f.Add(framed(m))
	}
	f.Add(framed(Raft{Tablet: 3, Body: []byte("raft")}, RegistryRequest{}, &DescriptorRequest{Tablet: 1}))
	f.Fuzz(func(t *testing.T, frame []byte) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := Each(frame, func(any) error { return nil })
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > uint64(128*len(frame)+128<<10) {
			t.Fatalf("%d bytes cost %d bytes of memory", len(frame), took)
		}
		if err != nil {
			if !errors.Is(err, ErrDamaged) {
				t.Fatal(err)
			}
			return
		}
		messages, _ := apart(frame)
		again, err := apart(framed(messages...))
		sortByLane(messages)
		if diff := cmp.Diff(messages, again); err != nil || diff != "" {
			t.Fatalf("%v: %s", err, diff)
		}
	})
}

// sortByLane puts messages into the order in which an Outbox sends them.
func sortByLane(messages []any) {
	slices.SortStableFunc(messages, func(a, b any) int { return int(LaneOf(framed(a))) - int(LaneOf(framed(b))) })
}

// Every kind of message survives encoding and decoding.
func TestEveryKindArrives(t *testing.T) {
	var sent []any
	for _, m := range someMessages() {
		sent = append(sent, m)
	}
	sent = append(sent, Raft{Tablet: 1<<32 - 1, Body: []byte("raft")})
	sortByLane(sent)
	got, err := apart(framed(sent...))
	if diff := cmp.Diff(sent, got); err != nil || diff != "" {
		t.Fatalf("%v: %s", err, diff)
	}
}

// Every frame, early or late, begins with the count of synced writes at the time of sending. Receivers use it to detect
// a disk that has lost acknowledged writes, so an acknowledgement must never arrive without it.
func TestFramesSayHowFarTheDiskIs(t *testing.T) {
	o := NewOutbox()
	o.Add(nodeID(1), false, RegistryRequest{})
	o.Add(nodeID(1), true, RegistryRequest{})
	for i, take := range []func(func(ident.NodeID, []byte)){o.BeforeSync, o.AfterSync} {
		o.SyncedWrites = 1<<40 + uint64(i)
		take(func(_ ident.NodeID, frame []byte) {
			if got := SyncedWrites(frame); got != o.SyncedWrites {
				t.Errorf("frame %d says %d, want %d", i, got, o.SyncedWrites)
			}
		})
	}
	if got := SyncedWrites([]byte{byte(KindSyncedWrites), 8, 1}); got != 0 {
		t.Errorf("a frame that ends within the count says %d", got)
	}
}

// A truncated message is an error, wherever it is cut. It never decodes as a smaller message.
func TestCutShort(t *testing.T) {
	for _, m := range someMessages() {
		frame := framed(m)
		for n := 1; n < len(frame); n++ {
			if n == syncedSize || LaneOf(frame) != links.Short && n == syncedSize+3 {
				continue // the count at the start of every frame is a complete message, and so is its lane
			}
			if _, err := apart(frame[:n]); !errors.Is(err, ErrDamaged) {
				t.Errorf("%T: %d of %d bytes: %v", m, n, len(frame), err)
			}
		}
	}
	// Kinds that end with a number or have a fixed head must also reject a body that is cut while the frame's length is
	// right.
	for _, m := range []Message{&NodeStatus{Links: []Link{{}}, Transactions: Transactions{Parallel: 300}}, &DescriptorRequest{}, &SnapshotAck{}, &DescriptorResponse{}, &SnapshotOffer{}, &SnapshotChunk{}, &Request{}, &Response{}} {
		whole := m.append(nil)
		cut := append([]byte{byte(m.kind()), byte(len(whole) - 1)}, whole[:len(whole)-1]...)
		if _, err := apart(cut); !errors.Is(err, ErrDamaged) {
			t.Errorf("%T: a body without its end: %v", m, err)
		}
	}
}

// A newer version may send unknown kinds of messages, and more fields in known ones. Both must be skipped: an error
// would end the connection, and two versions could not run in one cluster.
func TestANewerNodeMaySayMore(t *testing.T) {
	frame := append([]byte{200, 3, 'n', 'e', 'w'}, framed(&DescriptorRequest{Tablet: 9})...)
	for _, m := range []Message{&NodeStatus{Keys: 1}, RegistryRequest{}, &DescriptorRequest{Tablet: 1}, &SnapshotAck{Seq: 2}} {
		body := append(m.append(nil), "more"...)
		frame = append(append(frame, byte(m.kind()), byte(len(body))), body...)
	}
	got, err := apart(frame)
	want := []any{&DescriptorRequest{Tablet: 9}, &NodeStatus{Keys: 1}, RegistryRequest{}, &DescriptorRequest{Tablet: 1}, &SnapshotAck{Seq: 2}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Fatalf("%v: %s", err, diff)
	}
}

// An error from the callback ends the decoding of the frame at once.
func TestEachStops(t *testing.T) {
	stop, heard := errors.New("stop"), 0
	err := Each(framed(RegistryRequest{}, RegistryRequest{}, RegistryRequest{}), func(any) error { heard++; return stop })
	if heard != 1 || !errors.Is(err, stop) {
		t.Fatalf("%d calls, %v", heard, err)
	}
}

// In any order of calls, each node receives its own messages once, those of a lane in order, and late messages only from AfterSync.
// No frame exceeds FrameSize by more than one message.
func TestOutbox(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const nodes = 3
		o := NewOutbox()
		var want, got [nodes][2][]uint64
		var latest [nodes][2][links.Lanes]uint64
		number := uint64(0)
		take := func(part int) func(ident.NodeID, []byte) {
			return func(to ident.NodeID, frame []byte) {
				messages, err := apart(bytes.Clone(frame))
				if err != nil || len(messages) == 0 {
					t.Fatalf("a frame of %d bytes: %v", len(frame), err)
				}
				for i := range nodes {
					if nodeID(i) != to {
						continue
					}
					for _, m := range messages {
						var n uint64
						switch m := m.(type) {
						case *SnapshotChunk:
							n = m.Seq
						case Raft:
							n = uint64(m.Tablet)
						default:
							continue
						}
						last := &latest[i][part][LaneOf(frame)]
						if n <= *last || part == 1 && LaneOf(frame) != links.Short {
							t.Fatalf("message %d follows %d in lane %d of part %d", n, *last, LaneOf(frame), part)
						}
						*last, got[i][part] = n, append(got[i][part], n)
					}
					slices.Sort(got[i][part])
				}
				if limit := FrameSize + 3<<20 + 64; len(frame) > limit {
					t.Fatalf("a frame of %d bytes, the bound is %d", len(frame), limit)
				}
			}
		}
		big := make([]byte, 3<<20)
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				to, late := rapid.IntRange(0, nodes-1).Draw(t, "to"), rapid.Bool().Draw(t, "late")
				data := big[:rapid.SampledFrom([]int{0, 1, 100, 3 << 20}).Draw(t, "size")]
				number++
				if rapid.Bool().Draw(t, "raft") {
					o.Raft(nodeID(to), uint32(number), late, data)
				} else {
					o.Add(nodeID(to), late, &SnapshotChunk{Seq: number, Data: data})
				}
				part := 0
				if late {
					part = 1
				}
				want[to][part] = append(want[to][part], number)
			},
			"early": func(*rapid.T) { o.BeforeSync(take(0)) },
			"late":  func(*rapid.T) { o.AfterSync(take(1)) },
			"retain": func(t *rapid.T) {
				gone := nodeID(rapid.IntRange(0, nodes-1).Draw(t, "gone"))
				o.Retain(func(n ident.NodeID) bool { return n != gone })
			},
		})
		o.BeforeSync(take(0))
		o.AfterSync(take(1))
		if n := o.Retain(func(ident.NodeID) bool { return false }); n != 0 {
			t.Fatalf("buffers of %d nodes are kept for nothing", n)
		}
		if o.Pending() {
			t.Fatal("an outbox that was emptied has something")
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatal(diff)
		}
	})
}
