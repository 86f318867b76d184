package hints

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// Patience is how long a request waits for a leader. It is longer than an election.
	Patience = 500 * time.Millisecond
	// MaxBytes bounds the hints on a node, with their overhead in memory.
	MaxBytes = 256 << 20
	// MaxRequests bounds the requests that wait for a merge, a replica or a disk.
	MaxRequests = 1 << 17
	// avoidFor is how long a node that has not answered is not asked again.
	avoidFor = 5 * time.Second
)

// Host is the node that holds the hints.
type Host interface {
	// Submit passes a request to the router.
	Submit(*request.Request)
	// Enqueue is like Submit for a client's write, which waits with those of other clients. Its timeout has begun at since.
	Enqueue(r *request.Request, since time.Duration)
	// Origin reports whether another node is connected, and whether its latest status has hints of its own clients.
	Origin(ident.NodeID) (live, merges bool)
	// Members returns all members, also those that are down.
	Members() []ident.NodeID
	// Holders returns the connected nodes that can store hints, the best ones first.
	Holders() []ident.NodeID
	// Refusal returns why this node can store no hints, or "".
	Refusal() string
	// TabletTime returns the latest time of a tablet that this node's clients may have seen, and the least that it is now. That lags if this
	// node or the leader was down. Both are 0 if the node knows nothing.
	TabletTime(t uint32) (seen, least int64)
	// ClocksShow reports whether the wall clocks of n members show about this time. This node is one of the members.
	ClocksShow(now int64, n int) bool
	// MedianClock returns the median of the members' wall clocks.
	MedianClock() int64
	// Role returns the role of the cluster in this node's registry.
	Role() role.Role
	// KeepsGuesses reports whether the cluster has format.GuessedTimes.
	KeepsGuesses() bool
	// Replicas returns the other connected nodes that probably have a replica of a tablet.
	Replicas(t uint32) []ident.NodeID
	// Peek evaluates a read on this node's replica of the tablet with a slot. It returns nil if there is none.
	Peek(slot uint16, c request.Command) []byte
	// PreviewEmpty evaluates a preview for a tablet without data, and returns the reply to its command.
	PreviewEmpty(t uint32, p *hint.Preview) []byte
}

// Config describes the node.
type Config struct {
	// Serial precedes those of this process's streams. It is random, because a directory that was restored from a copy repeats a Boot.
	Serial uint64
	// Timeout is how long a request may wait.
	Timeout time.Duration
	// Bytes replaces MaxBytes if it is not 0.
	Bytes int
	Log   *eventlog.Log
}

// Stats describes the hints on a node.
type Stats struct {
	wire.Hints
	Bytes int
	// Taken counts the hints of this process's clients, Refused their writes for which there was no room, and Previews their reads without
	// a leader.
	Taken, Refused, Previews uint64
	// Damaged counts the stored hints that this process could not read at its start. It is an estimate if the first or the last ones are among them.
	Damaged uint64
}

// Hints holds a node's hints, and the requests that depend on them.
type Hints struct {
	serving.Passive
	cfg   Config
	host  Host
	node  *serving.Host
	stats Stats

	ticket uint64
	avoid  map[ident.NodeID]time.Duration // nodes that have not answered, and until when they are not asked

	// The hints (held.go).
	position uint64 // of the latest one
	keys     map[keyName]*keyHints
	disk     disk
	oldest   atomic.Uint64 // position of the oldest hint of this node's clients, or 0

	damage damage // gap.go
	guess  guess  // guess.go

	// The streams (stream.go).
	stream   stream
	received map[ident.NodeID]received

	// The queues (merge.go).
	slots  *slot.Map     // by which the hints are divided
	queues []*queue      // in the order of slots
	stepAt time.Duration // when Step has work

	// The requests (request.go).
	waiting []*job              // for a merge
	asking  serving.Calls[*job] // for another node's replica
	storing []*job              // for the disks of both holders
}

// New loads the hints from a store.
func New(cfg Config, node *serving.Host, host Host, store kv.Salvager) (*Hints, error) {
	if cfg.Bytes == 0 {
		cfg.Bytes = MaxBytes
	}
	h := &Hints{
		cfg: cfg, node: node, host: host, ticket: serving.FirstTicket(node.Boot), slots: slot.Uniform(1), stepAt: tablet.Never,
		avoid: map[ident.NodeID]time.Duration{}, keys: map[keyName]*keyHints{}, received: map[ident.NodeID]received{},
		stream: stream{name: hint.Stream{Origin: node.Self, Boot: node.Boot, Serial: cfg.Serial}}, asking: serving.Calls[*job]{Timeout: previewTimeout, Links: node.Links},
	}
	return h, h.load(store)
}

// Stats returns the present numbers.
func (h *Hints) Stats() Stats { return h.stats }

// Held returns the number of hints on this node.
func (h *Hints) Held() int { return int(h.stats.Own + h.stats.Copies) }

// Waits reports whether a hint of this node's clients up to a position (request.Request.Hint) is still to be merged.
func (h *Hints) Waits(position uint64) bool {
	oldest := h.oldest.Load()
	return oldest != 0 && oldest <= position
}

// HasWork reports whether Step or Write has something to do now.
func (h *Hints) HasWork() bool { return h.stepAt <= h.node.Now || len(h.disk.ops) > 0 }

// Next returns when Step has something to do.
func (h *Hints) Next() time.Duration { return h.stepAt }

// wake makes Step run at a time, or earlier.
func (h *Hints) wake(at time.Duration) { h.stepAt = min(h.stepAt, at) }

// Step sends copies and merges, and lets requests go on. The host calls it at the beginning of each turn.
func (h *Hints) Step() {
	h.stepGuess()
	if h.node.Now < h.stepAt {
		return
	}
	h.stepAt = tablet.Never
	h.stepPreviews()
	h.stepGaps()
	h.stepQueues()
	waiting := h.waiting
	h.waiting = nil
	for _, j := range waiting {
		j.advance()
	}
	h.stepStream()
	h.endStored()
}

// Receive handles a message of a member.
func (h *Hints) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.HintCopy:
		h.handleCopy(from, m)
	case *wire.HintAck:
		h.handleAck(from, m)
	case *wire.HintNotice:
		h.handleNotice(from, m)
	case *wire.PreviewRequest:
		h.handlePreviewRequest(from, m)
	case *wire.PreviewReply:
		h.handlePreviewReply(from, m)
	}
}

func (h *Hints) notify(to ident.NodeID, news wire.HintNews, s hint.Stream, number uint64) {
	h.node.Out.Add(to, false, &wire.HintNotice{News: news, Number: number, Stream: s.Append(nil)})
}

func (h *Hints) handleNotice(from ident.NodeID, m *wire.HintNotice) {
	r := codec.NewReader(m.Stream)
	s := hint.DecodeStream(&r)
	switch {
	case !r.Done():
	case m.News == wire.HintsTimely:
		h.handleTimely(from, s, m.Number)
	case m.News == wire.HintsMissing:
		h.handleMissing(from, s)
	case m.News == wire.HintsMerged:
		h.handleMerged(from, s)
	}
}

// NodeDown handles the end of the connection to a node.
func (h *Hints) NodeDown(node ident.NodeID) {
	delete(h.avoid, node)
	if node == h.stream.holder {
		h.closeStream()
	}
	h.asking.NodeDown(node)
	h.wake(h.asking.Next())
}

// willing returns the nodes that have not been silent recently.
func (h *Hints) willing(nodes []ident.NodeID) []ident.NodeID {
	return slices.DeleteFunc(nodes, func(n ident.NodeID) bool { return h.node.Now < h.avoid[n] })
}

// Stop ends all requests, with the given failure if they have certainly not been executed. The router has ended its own.
func (h *Hints) Stop(f *request.Failure) {
	jobs := slices.Concat(h.waiting, h.asking.Expired(tablet.Never), h.storing)
	h.waiting, h.storing = nil, nil
	for _, j := range jobs {
		if j.last == 0 {
			j.fail(f)
		} else {
			j.fail(&request.Failure{Outcome: request.Unknown, Message: "the write may or may not have been applied: the node that took it is stopping"})
		}
	}
}

func (h *Hints) requests() int { return len(h.waiting) + h.asking.Len() + len(h.storing) }

// Footprint returns the size and limit of each queue.
func (h *Hints) Footprint() []tablet.Usage {
	return []tablet.Usage{
		{Name: "bytes of hints", Size: h.stats.Bytes, Limit: h.cfg.Bytes},
		{Name: "requests that wait for hints", Size: len(h.waiting), Limit: MaxRequests},
	}
}
