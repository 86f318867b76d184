package tablet

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A Raft message on the wire, numbers as uvarint unless a size is given:
//
//	type (1 byte)  flags (1 byte; bit 0: reject, bit 1: sent is present, bit 2: quiesce, bit 3: an index is compared,
//	                      bit 4: its checksum is present, bit 5: the follower wants notices)
//	from  to  term  log term  index  commit  reject hint
//	context (length, bytes)
//	number of entries; for each: type (1 byte), term, data (length, bytes)
//	sent: send time of the request in nanoseconds of the leader's monotonic clock; a response returns the time of
//	the request that it answers (see lease). Only with bit 1.
//	compared index, and its checksum: see comparedHead. Only with bits 3 and 4.
//
// The flag quiesce on a heartbeat announces that the leader quiesces and sends no more of them; on a heartbeat response
// it asks for a heartbeat (see quiescence). Entries have consecutive indexes, beginning at index+1.
//
// Only the messages of Raft's remote procedure calls travel between nodes: requests and responses for append,
// heartbeat, vote and pre-vote, and TimeoutNow. Proposals, snapshots and the library's local messages do not.

var errMessage = errors.New("tablet: damaged raft message")

// message is a library message together with the fields that it points to: one allocation instead of nine.
type message struct {
	pb.Message
	kind                                            pb.MessageType
	to, from, term, logTerm, index, commit, rejHint uint64
	reject                                          bool
	ext                                             extension
}

// extension holds the fields that Quord adds to the library's messages.
type extension struct {
	sent     time.Duration // see lease; 0 if absent
	quiesce  bool          // see quiescence
	readers  bool          // see notices
	compared comparedHead
}

const (
	flagReject = 1 << iota
	flagSent
	flagQuiesce
	flagCompared
	flagChecksum
	flagReaders
)

func newMessage() *message {
	m := &message{}
	m.Message.Type, m.Message.To, m.Message.From, m.Message.Term = &m.kind, &m.to, &m.from, &m.term
	m.Message.LogTerm, m.Message.Index, m.Message.Commit = &m.logTerm, &m.index, &m.commit
	m.Message.Reject, m.Message.RejectHint = &m.reject, &m.rejHint
	return m
}

// isRemote reports whether messages of type t are sent between nodes.
func isRemote(t pb.MessageType) bool {
	switch t {
	case pb.MsgApp, pb.MsgAppResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgVote, pb.MsgVoteResp,
		pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgTimeoutNow:
		return true
	}
	return false
}

// needsSync reports whether a message of type t makes a promise that must be on disk before it is sent.
func needsSync(t pb.MessageType) bool {
	return t == pb.MsgAppResp || t == pb.MsgVoteResp || t == pb.MsgPreVoteResp
}

func appendMessage(dst []byte, m *pb.Message, b extension) []byte {
	flags := b2u(m.GetReject())*flagReject | b2u(b.readers)*flagReaders
	if b.sent > 0 {
		flags |= flagSent
	}
	if b.quiesce {
		flags |= flagQuiesce
	}
	if b.compared.index > 0 {
		flags |= flagCompared | b2u(b.compared.known)*flagChecksum
	}
	dst = append(dst, byte(m.GetType()), flags)
	for _, v := range [...]uint64{
		m.GetFrom(), m.GetTo(), m.GetTerm(), m.GetLogTerm(), m.GetIndex(), m.GetCommit(), m.GetRejectHint(),
	} {
		dst = binary.AppendUvarint(dst, v)
	}
	dst = codec.AppendBlob(dst, m.GetContext())
	dst = binary.AppendUvarint(dst, uint64(len(m.GetEntries())))
	for _, e := range m.GetEntries() {
		dst = append(dst, byte(e.GetType()))
		dst = binary.AppendUvarint(dst, e.GetTerm())
		dst = codec.AppendBlob(dst, e.GetData())
	}
	if b.sent > 0 {
		dst = binary.AppendUvarint(dst, uint64(b.sent))
	}
	if b.compared.index > 0 {
		dst = binary.AppendUvarint(dst, b.compared.index)
		if b.compared.known {
			dst = binary.AppendUvarint(dst, uint64(b.compared.sum))
		}
	}
	return dst
}

// decodeMessage decodes the output of appendMessage. It copies the data of the entries, so that the log does not keep
// the whole network frame in memory.
func decodeMessage(b []byte) (*message, error) {
	r := codec.NewReader(b)
	m := newMessage()
	m.kind = pb.MessageType(r.Byte())
	flags := r.Byte()
	m.reject, m.ext.quiesce, m.ext.readers = flags&flagReject != 0, flags&flagQuiesce != 0, flags&flagReaders != 0
	m.from, m.to, m.term, m.logTerm = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	m.index, m.commit, m.rejHint = r.Uvarint(), r.Uvarint(), r.Uvarint()
	if c := r.Blob(); len(c) > 0 {
		m.Message.Context = append([]byte(nil), c...)
	}
	n := r.Count(1)
	if r.Failed() || flags >= flagReaders<<1 || !isRemote(m.kind) || n > 0 && m.kind != pb.MsgApp {
		return nil, errMessage
	}
	if n > 0 {
		m.Message.Entries = make([]*pb.Entry, 0, n)
	}
	for i := range n {
		t := pb.EntryType(r.Byte())
		term := r.Uvarint()
		data := r.Blob()
		if r.Failed() || t != pb.EntryNormal && t != pb.EntryConfChangeV2 {
			return nil, errMessage
		}
		if len(data) > 0 {
			data = append([]byte(nil), data...)
		} else {
			data = nil
		}
		m.Message.Entries = append(m.Message.Entries, newEntry(m.index+1+uint64(i), term, t, data))
	}
	if flags&flagSent != 0 {
		m.ext.sent = time.Duration(r.Uvarint())
		if m.ext.sent <= 0 {
			return nil, errMessage
		}
	}
	if flags&flagCompared != 0 {
		m.ext.compared.index, m.ext.compared.known = r.Uvarint(), flags&flagChecksum != 0
		if m.ext.compared.known {
			m.ext.compared.sum = r.Uvarint32()
		}
		if m.ext.compared.index == 0 {
			return nil, errMessage
		}
	}
	if !r.Done() || flags&(flagCompared|flagChecksum) == flagChecksum {
		return nil, errMessage
	}
	return m, nil
}

// HasEntries reports whether an encoded raft message contains log entries.
func HasEntries(b []byte) bool {
	r := codec.NewReader(b)
	kind := pb.MessageType(r.Byte())
	r.Byte()
	for range 7 {
		r.Uvarint()
	}
	r.Blob()
	return kind == pb.MsgApp && r.Uvarint() > 0
}

// isVoteOrAppend reports whether an encoded raft message is a request for a vote, or appends entries.
func isVoteOrAppend(b []byte) bool {
	return len(b) > 0 && (pb.MessageType(b[0]) == pb.MsgVote || pb.MessageType(b[0]) == pb.MsgApp)
}

// IsPreVote reports whether an encoded raft message is from a replica that has lost the leader, and asks whether it would be elected.
func IsPreVote(b []byte) bool { return len(b) > 0 && pb.MessageType(b[0]) == pb.MsgPreVote }

// Destination returns the ids of the receiver and the sender of an encoded raft message.
func Destination(b []byte) (to, from uint64, err error) {
	r := codec.NewReader(b)
	r.Bytes(2)
	from, to = r.Uvarint(), r.Uvarint()
	if r.Failed() {
		return 0, 0, errMessage
	}
	return to, from, nil
}
