package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/bootstrap"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/redis/request"
)

// Kind identifies the type of a message. The numbers are on the wire.
type Kind uint8

// The kinds of messages.
const (
	KindRaft Kind = iota + 1
	KindRequest
	KindResponse
	KindRing
	KindNodeStatus
	KindRegistryRequest
	KindRegistry
	KindDescriptorRequest
	KindDescriptorResponse
	KindSnapshotOffer
	KindSnapshotChunk
	KindSnapshotAck
	KindRepairRequest
	KindSurvey
	KindReport
	KindBootstrap
	KindSyncedWrites
	KindProcessReport
	KindReplicaRead
	KindReplicaReply
	KindBusy
	KindBackupRead
	KindBackupPage
	KindBackupNotice
	KindRootRequest
	KindRootSignature
	KindHintCopy
	KindHintAck
	KindPreviewRequest
	KindPreviewReply
	KindRegistryChanges
	KindSuspicion
	KindHintNotice
	KindPart
	KindPartRequest
	KindLogFloor
	KindLag
	KindIndexSurvey
	KindIndexReport
	KindLane
	KindInvalidations
	KindKeysRequest
	KindKeysReply
	KindWork
)

// Message is a message from one node to another.
type Message interface {
	kind() Kind
	append(dst []byte) []byte
}

// Request asks the leader of a tablet to execute commands.
type Request struct {
	ID     uint64
	Tablet uint32
	Known  request.Known
	Write  bool
	// Forward asks a node that is not the leader to forward the request, because the sender cannot reach the leader.
	Forward bool
	// ForwardedFor is the node that a forwarded request comes from; zero if the sender itself makes the request.
	ForwardedFor ident.NodeID
	// Copies and Yields are those of the request.Request.
	Copies uint8
	Yields bool
	// Boot, Number and Low identify a write for deduplication; see statemachine.RequestID.
	Boot, Number, Low uint64
	// First allows a dry run of a write (package dryrun). It must be false before format 8.
	First bool
	// Urgent lets a request pass the queue of the coordinator. Such requests are never First. It must be false before format 8.
	Urgent bool
	// Quorum asks any replica to execute a read at the level request.Quorum, with answers of Replicas of them (0: a majority).
	Quorum   bool
	Replicas uint8
	// Left is how long the sender of a request to the coordinator will wait, in whole milliseconds. It must be 0 before format 7.
	Left     time.Duration
	Commands []byte
}

// The flags of a Request.
const (
	flagWrite = 1 << iota
	flagForward
	flagForwarded
	flagQuorum
	flagCopies
	flagYields
	flagCoordinated
	flagLeft

	flagFirst  = flagQuorum // for a write to a tablet
	flagUrgent = flagQuorum // for the coordinator
)

// Response answers a Request. Leader is the leader that the answering node knows; with request.Done, zero means that
// node itself. Text explains request.Invalid. With request.Moved, End is the slot after the last one that the tablet still
// has, and Layout is its layout. With request.Done, Applied is the last log entry that the replica had applied.
// From format 6 on, responses with request.Accepted may precede the final one, while the request waits for a busy coordinator.
type Response struct {
	ID      uint64
	Outcome request.Outcome
	Leader  ident.NodeID
	Epoch   uint64
	Applied uint64
	Replies []byte
	Text    string
	End     uint16
	Layout  *slot.Layout
	// Lookups are those of the reads in a request with request.Done. They must be zero before format 2.
	Lookups Lookups
	// Time is the time of a tablet with keyspaces that are always writable, with request.Done; otherwise 0.
	Time int64
	// Dry is set with request.Done if the replies to a write come from a dry run, and not from the log. The request was First.
	Dry bool
}

// Lookups counts keys that reads have looked up, and that existed or did not.
type Lookups struct{ Found, Missed uint64 }

// Add adds other lookups.
func (l *Lookups) Add(other Lookups) { l.Found, l.Missed = l.Found+other.Found, l.Missed+other.Missed }

// The statuses of a Response with request.Done and Lookups, and with a Time in addition. statusDry is added to any status for request.Done.
const (
	doneWithLookups = 0x80 | request.Done
	doneWithTime    = 0x40 | doneWithLookups
	statusDry       = 0x20
)

// Ring carries a message of the ring.
type Ring struct{ Message *ring.Message }

// NodeStatus is a node's status, sent to the close members once a second, and to the others in turn.
type NodeStatus struct {
	Wall int64
	// ClockSynced: the wall clock is synchronised. ClockSteady is the number of seconds since it last jumped.
	ClockSynced bool
	ClockSteady uint64
	Revision    uint64
	// Leads and Holds count the tablets that the node leads and stores. Three counts concern the tablets it leads:
	// UnderReplicated those with too few voters, Moving those with a change of replicas in progress, Pending those not yet
	// compared with the ring since it changed.
	Leads, Holds, UnderReplicated, Moving, Pending uint64
	// Keys is the number of keys in the tablets it leads, Expiring the number of those with an expiry, and Bytes the size of
	// the keys with their values.
	Keys, Expiring, Bytes uint64
	// TimeOffset is the largest difference between the time of a tablet that the node leads and the clocks, in
	// milliseconds, negative if the tablet is behind. TabletsOff counts the tablets that are off by more than an hour.
	TimeOffset int64
	TabletsOff uint64
	// Closing: the node is about to stop and should not become a leader.
	Closing bool
	// DiskLow: the node's disk is almost full, so it should not become a leader. DiskFull: it no longer accepts log
	// entries.
	DiskLow, DiskFull bool
	// DiskInMemory: the node's data directory is in memory, so it does not survive a restart of the machine.
	DiskInMemory bool
	// DiskStalled: the node's disk does not finish a write, so the node is about to close its connections.
	DiskStalled bool
	// LeadsSystem: the node leads the system group. SystemUnderReplicated: that group lacks voters.
	LeadsSystem, SystemUnderReplicated bool
	// Corrupt counts the damaged replicas on this node, Splitting the tablets that it is splitting. Disputed counts the
	// tablets that it leads and whose replicas differ, without a majority that tells which one is right.
	Corrupt, Splitting, Disputed uint64
	// Oversized counts the tablets led by the node that are too large, but cannot be split, because nearly all of their data is in
	// one slot.
	Oversized uint64
	// Disconnected lists the members that the node is not connected to.
	Disconnected []ident.NodeID
	// SlowScript is the slowest script of the last hour, and ScriptMicros about how long it took in microseconds.
	SlowScript   string
	ScriptMicros uint64
	// Collection is the largest collection that the node knows; its Kind is 0 if there is none.
	Collection Collection
	// Kept is the largest slot in which keys are kept together, of the tablets that the node leads. It has no keys if there is none.
	Kept KeptSlot
	// Lanes is the number of goroutines with which the node applies entries, Idle how many of its processors are idle, in
	// percent of one.
	Lanes, Idle uint64
	// Tablets lists those of the tablets it leads that are being split, the largest and the busiest ones (package survey).
	Tablets []byte

	// Version is the version of the node's binary. Format is the format of the cluster as the node knows it, and Raised counts
	// the tablets that it leads and that have this format.
	Version        string
	Format, Raised uint64
	// Failover is the node's part in the choice of the master that Sentinels name.
	Failover     Failover
	Transactions Transactions
	// PlainClients counts the node's clients on other machines without TLS. PlainSeen is 1 more than the seconds since it last had
	// one, or 0 if it had none.
	PlainClients, PlainSeen uint64
	Hints                   Hints
	Rejected                Rejected

	Growth Growth
	// Limits is the node's report of package limits. It is empty while there are none.
	Limits []byte

	// History is the size of the history in the tablets that the node leads.
	History uint64
	// Search is the node's summary of package census. It is empty while the node has no shard of an index.
	Search []byte

	// Links holds the node's links to close members, the longest first.
	Links []Link
	// DiskBound counts the tablets led by the node whose writes mostly wait for reads of its disk.
	DiskBound uint64

	Scrub Scrub
	Disk  Disk
	// LeaveAwaits lists some members without which the node cannot finish leaving.
	LeaveAwaits []ident.NodeID
}

// Collection describes a list, hash, set, sorted set or stream.
type Collection struct {
	Key      string // at most the first MaxCollectionKey bytes
	Database uint64
	Kind     uint64 // a record.Kind
	Elements uint64
	Bytes    uint64
}

// KeptSlot is a slot in which keys are kept together, with their number and size.
type KeptSlot struct{ Slot, Keys, Bytes uint64 }

// MaxCollectionKey bounds the length of a key in a Collection.
const MaxCollectionKey = 128

// RegistryRequest requests the registry. If Have is not 0, the changes since that revision are enough.
type RegistryRequest struct{ Have uint64 }

// Registry carries the registry.
type Registry struct{ Encoded []byte }

// DescriptorRequest requests the replicas of a tablet.
type DescriptorRequest struct{ Tablet uint32 }

// DescriptorResponse is the answer: the tablet's leader and descriptor. An empty descriptor means that the node does
// not know them.
type DescriptorResponse struct {
	Tablet     uint32
	Leader     ident.NodeID
	Applied    uint64 // the log index at which the descriptor was current
	Descriptor []byte
}

// SnapshotOffer begins a transfer of a snapshot.
type SnapshotOffer struct {
	Transfer uint64
	Tablet   uint32
	Replica  uint64
	Head     []byte
}

// SnapshotChunk is a piece of a snapshot. It must not be larger than a frame.
type SnapshotChunk struct {
	Transfer uint64
	Seq      uint64
	Data     []byte
}

// TransferState is the state of a snapshot transfer, as the receiver sees it.
type TransferState uint8

// The states of a transfer.
const (
	// Receiving: all chunks up to Seq are stored; send more.
	Receiving TransferState = iota + 1
	// Installed: the replica has replaced its state with the snapshot.
	Installed
	// Declined: the receiver does not want the snapshot, at least not now.
	Declined
	// ChunkMissing: the chunk after Seq was lost or refused; resend from there.
	ChunkMissing
)

// SnapshotAck answers a SnapshotOffer or a SnapshotChunk.
type SnapshotAck struct {
	Transfer uint64
	Seq      uint64
	State    TransferState
}

// RepairRequest requests a snapshot at Index or later, to repair a damaged replica, or one that has no state yet.
type RepairRequest struct {
	Tablet uint32
	Index  uint64
}

// Survey requests a Report.
type Survey struct{ Ticket uint64 }

// Report lists the tablets of which a node holds a replica, as package survey encodes them.
type Report struct {
	Ticket   uint64 // of the Survey that it answers
	Revision uint64 // of the node's registry
	Tablets  []byte
}

// Bootstrap carries the state of a node that is in no cluster.
type Bootstrap struct{ State *bootstrap.State }

func (Bootstrap) kind() Kind           { return KindBootstrap }
func (*Request) kind() Kind            { return KindRequest }
func (*Response) kind() Kind           { return KindResponse }
func (Ring) kind() Kind                { return KindRing }
func (*NodeStatus) kind() Kind         { return KindNodeStatus }
func (RegistryRequest) kind() Kind     { return KindRegistryRequest }
func (*Registry) kind() Kind           { return KindRegistry }
func (*DescriptorRequest) kind() Kind  { return KindDescriptorRequest }
func (*DescriptorResponse) kind() Kind { return KindDescriptorResponse }
func (*SnapshotOffer) kind() Kind      { return KindSnapshotOffer }
func (*SnapshotChunk) kind() Kind      { return KindSnapshotChunk }
func (*SnapshotAck) kind() Kind        { return KindSnapshotAck }
func (*RepairRequest) kind() Kind      { return KindRepairRequest }
func (*Survey) kind() Kind             { return KindSurvey }
func (*Report) kind() Kind             { return KindReport }

func (m *Request) append(b []byte) []byte {
	b = binary.AppendUvarint(b, m.ID)
	b = binary.AppendUvarint(b, uint64(m.Tablet))
	b = binary.AppendUvarint(b, uint64(m.Known.End))
	b = binary.AppendUvarint(b, m.Known.Layout+1) // so that AnyLayout is short
	var flags byte
	if m.Write {
		flags |= flagWrite
	}
	if m.Forward {
		flags |= flagForward
	}
	if !m.ForwardedFor.IsZero() {
		flags |= flagForwarded
	}
	if m.Quorum {
		flags |= flagQuorum
	}
	if m.First {
		flags |= flagFirst
	}
	if m.Urgent {
		flags |= flagUrgent
	}
	if m.Copies > 0 {
		flags |= flagCopies
	}
	if m.Yields {
		flags |= flagYields
	}
	if m.Known.Coordinated {
		flags |= flagCoordinated
	}
	if m.Left >= time.Millisecond {
		flags |= flagLeft
	}
	b = append(b, flags)
	if flags&flagForwarded != 0 {
		b = append(b, m.ForwardedFor[:]...)
	}
	if m.Quorum {
		b = append(b, m.Replicas)
	}
	if flags&flagCopies != 0 {
		b = append(b, m.Copies)
	}
	if flags&flagLeft != 0 {
		b = binary.AppendUvarint(b, uint64(m.Left.Milliseconds()))
	}
	b = binary.AppendUvarint(b, m.Boot)
	b = binary.AppendUvarint(b, m.Number)
	b = binary.AppendUvarint(b, m.Low)
	return append(b, m.Commands...)
}

// Refusal returns the response for an outcome without replies. The reason of request.Busy becomes its Text.
func Refusal(id uint64, o request.Outcome) *Response {
	m := &Response{ID: id, Outcome: o.Kind()}
	if m.Outcome == request.Busy {
		m.Text = o.Reason().Name
	}
	return m
}

func (m *Response) append(b []byte) []byte {
	status := m.Outcome
	if status == request.Done && m.Lookups != (Lookups{}) {
		status = doneWithLookups
	}
	if m.Outcome == request.Done && m.Time != 0 {
		status = doneWithTime
	}
	b = binary.AppendUvarint(b, m.ID)
	if m.Dry {
		b = append(b, byte(status|statusDry))
	} else {
		b = append(b, byte(status))
	}
	b = append(b, m.Leader[:]...)
	b = binary.AppendUvarint(b, m.Epoch)
	switch status {
	case doneWithTime:
		b = binary.AppendUvarint(b, uint64(m.Time))
		fallthrough
	case doneWithLookups:
		b = binary.AppendUvarint(binary.AppendUvarint(b, m.Lookups.Found), m.Lookups.Missed)
		fallthrough
	case request.Done:
		return append(binary.AppendUvarint(b, m.Applied), m.Replies...)
	case request.Moved:
		return m.Layout.Append(binary.AppendUvarint(b, uint64(m.End)))
	}
	return append(b, m.Text...)
}

func (m Ring) append(b []byte) []byte { return m.Message.Append(b) }

func (m Bootstrap) append(b []byte) []byte { return m.State.Append(b) }

func (m *NodeStatus) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(m.Wall))
	for _, v := range [...]uint64{m.Revision, m.Leads, m.Holds, m.UnderReplicated, m.Moving, m.Pending, m.Keys, m.Expiring, m.Bytes, m.ClockSteady, m.TabletsOff} {
		b = binary.AppendUvarint(b, v)
	}
	b = binary.AppendVarint(b, m.TimeOffset)
	var flags byte
	for i, set := range [...]bool{m.Closing, m.DiskLow, m.DiskFull, m.ClockSynced, m.LeadsSystem, m.SystemUnderReplicated, m.DiskInMemory, m.DiskStalled} {
		if set {
			flags |= 1 << i
		}
	}
	b = append(b, flags)
	for _, v := range [...]uint64{m.Corrupt, m.Splitting, m.Disputed, m.Oversized, uint64(len(m.Disconnected))} {
		b = binary.AppendUvarint(b, v)
	}
	for _, id := range m.Disconnected {
		b = append(b, id[:]...)
	}
	b = codec.AppendBlob(binary.AppendUvarint(b, m.ScriptMicros), []byte(m.SlowScript))
	for _, v := range [...]uint64{m.Kept.Slot, m.Kept.Keys, m.Kept.Bytes, m.Lanes, m.Idle, m.Collection.Database, m.Collection.Kind, m.Collection.Elements, m.Collection.Bytes} {
		b = binary.AppendUvarint(b, v)
	}
	b = codec.AppendBlob(codec.AppendBlob(b, []byte(m.Collection.Key)), m.Tablets)
	b = codec.AppendBlob(b, []byte(m.Version))
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.Format), m.Raised)
	b = m.Failover.append(m.Transactions.append(b))
	b = m.Rejected.append(m.Hints.append(binary.AppendUvarint(binary.AppendUvarint(b, m.PlainClients), m.PlainSeen)))
	b = m.Growth.append(binary.AppendUvarint(b, m.Transactions.Independent))
	b = codec.AppendBlob(binary.AppendUvarint(codec.AppendBlob(b, m.Limits), m.History), m.Search)
	b = binary.AppendUvarint(appendLinks(b, m.Links), m.DiskBound)
	b = binary.AppendUvarint(b, m.Transactions.Unordered)
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.Scrub.Round), m.Scrub.Seconds)
	b = binary.AppendUvarint(m.Disk.append(b), uint64(len(m.LeaveAwaits)))
	for _, id := range m.LeaveAwaits {
		b = append(b, id[:]...)
	}
	return binary.AppendUvarint(binary.AppendUvarint(b, m.Growth.Pipelined), m.Transactions.Parallel)
}

func (m *Registry) append(b []byte) []byte { return append(b, m.Encoded...) }

func (m *DescriptorRequest) append(b []byte) []byte { return binary.AppendUvarint(b, uint64(m.Tablet)) }

func (m *DescriptorResponse) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(m.Tablet))
	b = append(b, m.Leader[:]...)
	b = binary.AppendUvarint(b, m.Applied)
	return append(b, m.Descriptor...)
}

func (m *SnapshotOffer) append(b []byte) []byte {
	b = binary.AppendUvarint(b, m.Transfer)
	b = binary.AppendUvarint(b, uint64(m.Tablet))
	b = binary.AppendUvarint(b, m.Replica)
	return append(b, m.Head...)
}

func (m *SnapshotChunk) append(b []byte) []byte {
	b = binary.AppendUvarint(b, m.Transfer)
	b = binary.AppendUvarint(b, m.Seq)
	return append(b, m.Data...)
}

func (m *SnapshotAck) append(b []byte) []byte {
	b = binary.AppendUvarint(b, m.Transfer)
	b = binary.AppendUvarint(b, m.Seq)
	return append(b, byte(m.State))
}

func (m *RepairRequest) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.Tablet)), m.Index)
}

func (m *Survey) append(b []byte) []byte { return binary.AppendUvarint(b, m.Ticket) }

func (m *Report) append(b []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(b, m.Ticket), m.Revision), m.Tablets...)
}

// ErrDamaged is wrapped by the errors about frames that cannot be decoded.
var ErrDamaged = errors.New("wire: damaged message")

// Raft is a received Raft message. Body aliases the frame.
type Raft struct {
	Tablet uint32
	Body   []byte
}

// Each decodes a frame and calls fn with each message: a Raft, Ring, Bootstrap or RegistryRequest by value, the others
// by pointer. Byte strings alias the frame. It stops at the first damaged message or error of fn, and returns that
// error.
func Each(frame []byte, fn func(m any) error) error {
	for len(frame) > 0 {
		kind := Kind(frame[0])
		n, used := binary.Uvarint(frame[1:])
		if used <= 0 || n > uint64(len(frame)-1-used) {
			return fmt.Errorf("%w: the length of kind %d", ErrDamaged, kind)
		}
		body := frame[1+used : 1+used+int(n)]
		frame = frame[1+used+int(n):]
		m, err := decode(kind, body)
		if err != nil {
			return err
		}
		if m == nil {
			continue
		}
		if err := fn(m); err != nil {
			return err
		}
	}
	return nil
}

// decodeEnd decodes the slot after the last one of a tablet.
func decodeEnd(r *codec.Reader) uint16 {
	end := r.Uvarint()
	if end > slot.Count {
		r.Fail()
		return 0
	}
	return uint16(end)
}

func decode(kind Kind, body []byte) (any, error) {
	r := codec.NewReader(body)
	var m any
	switch kind {
	case KindRaft:
		m = Raft{Tablet: r.Uvarint32(), Body: r.Rest()}
	case KindRequest:
		q := &Request{ID: r.Uvarint(), Tablet: r.Uvarint32(), Known: request.Known{End: decodeEnd(&r), Layout: r.Uvarint() - 1}}
		flags := r.Byte()
		q.Write, q.Forward, q.Yields = flags&flagWrite != 0, flags&flagForward != 0, flags&flagYields != 0
		q.Known.Coordinated = flags&flagCoordinated != 0
		if flags&flagForwarded != 0 {
			q.ForwardedFor = decodeNode(&r)
		}
		q.First = q.Write && !q.Known.Coordinated && flags&flagFirst != 0
		q.Urgent = q.Write && q.Known.Coordinated && flags&flagUrgent != 0
		if q.Quorum = !q.Write && flags&flagQuorum != 0; q.Quorum {
			q.Replicas = r.Byte()
		}
		if flags&flagCopies != 0 {
			q.Copies = r.Byte()
		}
		if flags&flagLeft != 0 {
			q.Left = time.Duration(r.Uvarint32()) * time.Millisecond
		}
		q.Boot, q.Number, q.Low, q.Commands = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Rest()
		m = q
	case KindResponse:
		p := &Response{ID: r.Uvarint(), Outcome: request.Outcome(r.Byte()), Leader: decodeNode(&r), Epoch: r.Uvarint()}
		switch p.Outcome {
		case request.Done | statusDry, doneWithLookups | statusDry, doneWithTime | statusDry:
			p.Outcome, p.Dry = p.Outcome&^statusDry, true
		}
		switch p.Outcome {
		case doneWithTime:
			p.Time = int64(r.Uvarint())
			fallthrough
		case doneWithLookups:
			p.Outcome, p.Lookups = request.Done, Lookups{Found: r.Uvarint(), Missed: r.Uvarint()}
			fallthrough
		case request.Done:
			p.Applied, p.Replies = r.Uvarint(), r.Rest()
		case request.Moved:
			p.End, p.Layout = decodeEnd(&r), slot.DecodeLayout(&r)
		default:
			p.Text = string(r.Rest())
		}
		m = p
	case KindReplicaRead:
		m = &ReplicaRead{
			ID: r.Uvarint(), Tablet: r.Uvarint32(), Known: request.Known{End: decodeEnd(&r), Layout: r.Uvarint() - 1},
			Applied: r.Uvarint(), Index: r.Uvarint(), Commands: r.Rest(),
		}
	case KindReplicaReply:
		m = &ReplicaReply{
			ID: r.Uvarint(), Outcome: request.Outcome(r.Byte()), Replica: r.Uvarint(), Epoch: r.Uvarint(), Applied: r.Uvarint(), Pending: r.Uvarint(),
			Replies: r.Rest(),
		}
	case KindRootRequest:
		m = &RootRequest{Ticket: r.Uvarint(), Size: r.Uvarint(), Signed: r.Blob(), Key: r.Rest()}
	case KindRootSignature:
		m = &RootSignature{Ticket: r.Uvarint(), Key: r.Blob(), Signature: r.Rest()}
	case KindHintCopy, KindHintAck, KindHintNotice, KindPreviewRequest, KindPreviewReply:
		m = decodeHintMessage(kind, &r)
	case KindBackupRead, KindBackupPage, KindBackupNotice:
		m = decodeBackup(kind, &r)
	case KindRing:
		msg, err := ring.DecodeMessage(body)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		m = Ring{&msg}
	case KindBootstrap:
		s, err := bootstrap.DecodeState(body)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		m = Bootstrap{s}
	case KindNodeStatus:
		p := &NodeStatus{
			Wall: int64(r.Uint64()), Revision: r.Uvarint(), Leads: r.Uvarint(), Holds: r.Uvarint(),
			UnderReplicated: r.Uvarint(), Moving: r.Uvarint(), Pending: r.Uvarint(), Keys: r.Uvarint(), Expiring: r.Uvarint(), Bytes: r.Uvarint(), ClockSteady: r.Uvarint(),
			TabletsOff: r.Uvarint(), TimeOffset: r.Varint(),
		}
		flags := r.Byte()
		p.Closing, p.DiskLow, p.DiskFull, p.ClockSynced = flags&1 != 0, flags&2 != 0, flags&4 != 0, flags&8 != 0
		p.LeadsSystem, p.SystemUnderReplicated = flags&16 != 0, flags&32 != 0
		p.DiskInMemory, p.DiskStalled = flags&64 != 0, flags&128 != 0
		p.Corrupt, p.Splitting, p.Disputed, p.Oversized = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
		if n := r.Count(ident.Size); n > 0 {
			p.Disconnected = make([]ident.NodeID, n)
		}
		for i := range p.Disconnected {
			r.Fill(p.Disconnected[i][:])
		}
		p.ScriptMicros, p.SlowScript = r.Uvarint(), string(r.Blob())
		p.Kept = KeptSlot{r.Uvarint(), r.Uvarint(), r.Uvarint()}
		p.Lanes, p.Idle = r.Uvarint(), r.Uvarint()
		p.Collection = Collection{Database: r.Uvarint(), Kind: r.Uvarint(), Elements: r.Uvarint(), Bytes: r.Uvarint(), Key: string(r.Blob())}
		p.Tablets = append([]byte(nil), r.Blob()...) // the status is kept longer than the frame
		p.Version, p.Format, p.Raised = string(r.Blob()), r.Uvarint(), r.Uvarint()
		p.Transactions = decodeTransactions(&r)
		p.Failover = decodeFailover(&r)
		p.PlainClients, p.PlainSeen = r.Uvarint(), r.Uvarint()
		p.Hints, p.Rejected = Hints{Own: r.Uvarint(), Copies: r.Uvarint()}, Rejected{Kept: r.Uvarint(), Lost: r.Uvarint()}
		p.Transactions.Independent = r.Uvarint()
		p.Growth, p.Limits = decodeGrowth(&r), append([]byte(nil), r.Blob()...)
		p.History, p.Search = r.Uvarint(), append([]byte(nil), r.Blob()...)
		p.Links = decodeLinks(&r)
		p.DiskBound, p.Transactions.Unordered = r.Uvarint(), r.Uvarint()
		p.Scrub = Scrub{r.Uvarint(), r.Uvarint()}
		p.Disk = decodeDisk(&r)
		for range r.Count(ident.Size) {
			p.LeaveAwaits = append(p.LeaveAwaits, decodeNode(&r))
		}
		if len(r.Rest()) > 0 { // a node of 0.7.0 sends no more
			p.Growth.Pipelined, p.Transactions.Parallel = r.Uvarint(), r.Uvarint()
		}
		m = p
	case KindRegistryRequest:
		m = decodeRegistryRequest(&r)
	case KindRegistryChanges:
		m = &RegistryChanges{Encoded: body}
	case KindSuspicion:
		m = &Suspicion{Node: decodeNode(&r)}
	case KindRegistry:
		m = &Registry{Encoded: body}
	case KindDescriptorRequest:
		m = &DescriptorRequest{Tablet: r.Uvarint32()}
	case KindDescriptorResponse:
		m = &DescriptorResponse{Tablet: r.Uvarint32(), Leader: decodeNode(&r), Applied: r.Uvarint(), Descriptor: r.Rest()}
	case KindSnapshotOffer:
		m = &SnapshotOffer{Transfer: r.Uvarint(), Tablet: r.Uvarint32(), Replica: r.Uvarint(), Head: r.Rest()}
	case KindSnapshotChunk:
		m = &SnapshotChunk{Transfer: r.Uvarint(), Seq: r.Uvarint(), Data: r.Rest()}
	case KindSnapshotAck:
		m = &SnapshotAck{Transfer: r.Uvarint(), Seq: r.Uvarint(), State: TransferState(r.Byte())}
	case KindProcessReport:
		m = &ProcessReport{Node: decodeNode(&r), Account: r.Rest()}
	case KindRepairRequest:
		m = &RepairRequest{Tablet: r.Uvarint32(), Index: r.Uvarint()}
	case KindPart:
		m = &Part{Transfer: r.Uvarint(), Size: r.Uvarint(), Offset: r.Uvarint(), Data: r.Rest()}
	case KindPartRequest:
		m = &PartRequest{Transfer: r.Uvarint(), Offset: r.Uvarint()}
	case KindWork:
		m = &Work{r.Uvarint(), r.Uvarint()}
	case KindInvalidations:
		m = &Invalidations{r.Uvarint(), r.Uvarint()}
	case KindBusy:
		m = &Busy{Milliseconds: r.Uvarint32()}
	case KindLogFloor:
		m = &LogFloor{Tablet: r.Uvarint32(), Index: r.Uvarint()}
	case KindLag:
		m = decodeLag(&r)
	case KindIndexSurvey:
		m = &IndexSurvey{Ticket: r.Uvarint()}
	case KindIndexReport:
		m = &IndexReport{Ticket: r.Uvarint(), Indexes: r.Rest()}
	case KindKeysRequest:
		m = &KeysRequest{Ticket: r.Uvarint(), Shares: r.Rest()}
	case KindKeysReply:
		m = &KeysReply{Ticket: r.Uvarint(), Shares: r.Rest()}
	case KindSurvey:
		m = &Survey{Ticket: r.Uvarint()}
	case KindReport:
		m = &Report{Ticket: r.Uvarint(), Revision: r.Uvarint(), Tablets: r.Rest()}
	default:
		return nil, nil //nolint:nilnil // an unknown kind is skipped
	}
	if r.Failed() {
		return nil, fmt.Errorf("%w: kind %d", ErrDamaged, kind)
	}
	return m, nil
}

func decodeNode(r *codec.Reader) (id ident.NodeID) {
	r.Fill(id[:])
	return id
}
