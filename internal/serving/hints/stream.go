package hints

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
)

const (
	// copyTimeout is how long the second holder may take to store hints.
	copyTimeout = time.Second
	// copyBytes is the size from which a message takes no further hint.
	copyBytes = 1 << 20
	// seekEvery is how often a stream without a second holder looks for one.
	seekEvery = 250 * time.Millisecond
)

// stream is the stream to which this node appends.
type stream struct {
	name   hint.Stream
	number uint64        // of the latest hint; 0 if the next one begins a stream
	holder ident.NodeID  // the second holder, or zero
	seekAt time.Duration // when to look for one again

	unsent []byte // the next copy
	last   uint64 // position of the latest hint
	sent   []sentCopy
	// copied is the position up to which no reply waits for the second holder.
	copied uint64
}

// sentCopy is a copy without an answer.
type sentCopy struct {
	ticket       uint64
	last, number uint64 // position and number of its last hint
	at           time.Duration
}

// received is the latest stream of an origin that this node has got.
type received struct {
	stream hint.Stream
	next   uint64  // number of the next hint; 0 if this node takes no more
	timely *uint64 // see held
	// doubted are the copies that are late, or have a wrong time.
	doubted []*held
}

// refusal returns why this node cannot store hints of this size, or "".
func (h *Hints) refusal(cost int) string {
	if h.stats.Bytes+cost > h.cfg.Bytes {
		return fmt.Sprintf("this node holds %d MiB of hints, its bound", h.cfg.Bytes>>20)
	}
	return h.host.Refusal()
}

// take appends a client's write to the stream, and returns its position.
func (h *Hints) take(t uint32, c request.Command) uint64 {
	s := &h.stream
	if s.number == 0 || s.holder.IsZero() && h.node.Now >= s.seekAt {
		holders := h.willing(h.host.Holders())
		s.seekAt = h.node.Now + seekEvery
		if len(holders) > 0 {
			s.holder, s.number = holders[0], 0
		}
	}
	if s.number == 0 {
		s.name.Serial++
	}
	s.number++
	own, _ := request.Clone([]request.Command{c})
	e := &held{Hint: hint.Hint{Number: s.number, Command: own[0], Role: h.host.Role()}, stream: s.name}
	h.timeOf(t, e)
	h.store(e)
	s.last = e.position
	h.stats.Taken++
	if s.holder.IsZero() {
		s.copied = s.last
		return s.last
	}
	if s.unsent == nil {
		s.unsent = s.name.Append(nil)
	}
	if s.unsent = e.append(s.unsent); len(s.unsent) >= copyBytes {
		h.sendCopy()
	}
	return s.last
}

func (h *Hints) sendCopy() {
	s := &h.stream
	h.ticket++
	h.node.Out.Add(s.holder, false, &wire.HintCopy{Ticket: h.ticket, Hints: s.unsent})
	s.unsent, s.sent = nil, append(s.sent, sentCopy{ticket: h.ticket, last: s.last, number: s.number, at: h.node.Now})
}

// stepStream sends the hints of this turn to the second holder, and gives up one that is late.
func (h *Hints) stepStream() {
	s := &h.stream
	if s.unsent != nil {
		h.sendCopy()
	}
	switch {
	case len(s.sent) == 0:
	case h.node.Now >= s.sent[0].at+h.node.Links.Wait(copyTimeout, 2):
		h.avoid[s.holder] = h.node.Now + avoidFor
		h.closeStream()
	default:
		h.wake(s.sent[0].at + h.node.Links.Wait(copyTimeout, 2))
	}
}

// closeStream makes the next hint begin a stream. The hints without an answer stay on this node's disk alone.
func (h *Hints) closeStream() {
	h.stream = stream{name: h.stream.name, copied: h.position}
	h.wake(h.node.Now)
}

func (h *Hints) handleAck(from ident.NodeID, m *wire.HintAck) {
	s := &h.stream
	i := slices.IndexFunc(s.sent, func(c sentCopy) bool { return c.ticket == m.Ticket })
	switch {
	case i < 0 || from != s.holder:
	case m.Stored: // and so are all earlier hints
		h.notify(from, wire.HintsTimely, s.name, s.sent[i].number)
		s.copied, s.sent = s.sent[i].last, s.sent[i+1:]
		h.endStored()
	default:
		h.avoid[from] = h.node.Now + avoidFor
		h.closeStream()
	}
}

// handleCopy stores the hints of another node if they continue their stream without a gap.
func (h *Hints) handleCopy(from ident.NodeID, m *wire.HintCopy) {
	hints, err := decodeCopy(bytes.Clone(m.Hints)) // the frame may be much larger
	cost := 0
	for _, e := range hints {
		cost += costOf(&e.Hint)
	}
	if err != nil || hints[0].stream.Origin != from || !h.received[from].continues(hints[0]) || h.refusal(cost) != "" {
		h.node.Out.Add(from, false, &wire.HintAck{Ticket: m.Ticket})
		return
	}
	r := h.received[from]
	if hints[0].Number == 1 {
		r = received{stream: hints[0].stream, timely: new(uint64)}
	}
	for _, e := range hints {
		e.timely, r.next = r.timely, e.Number+1
		if h.store(e); h.doubts(e) {
			r.doubted = append(r.doubted, e)
		}
	}
	h.received[from] = r
	h.disk.acks = append(h.disk.acks, ack{to: from, ticket: m.Ticket})
}

// handleTimely notes that the origin has waited for the copies of a stream up to a number. If their times seem too early, they are stored
// again with those of their arrival, which a restart would forget.
func (h *Hints) handleTimely(from ident.NodeID, s hint.Stream, number uint64) {
	r := h.received[from]
	if r.stream != s || r.timely == nil {
		return
	}
	*r.timely = max(*r.timely, number)
	for ; len(r.doubted) > 0 && r.doubted[0].Number <= number; r.doubted = r.doubted[1:] {
		if e := r.doubted[0]; !e.deleted {
			e.Time, h.disk.urgent = e.takenAt.Milliseconds()+h.guess.offset, true
			h.disk.set(e)
		}
	}
	h.received[from] = r
}

// late reports whether a hint is a copy that may have arrived after its client had the reply.
func (e *held) late() bool { return e.timely != nil && e.Number > *e.timely }

// continues reports whether a hint is the next one of the stream, or the first one of a later stream.
func (r received) continues(e *held) bool {
	if e.stream == r.stream {
		return e.Number == r.next
	}
	return e.Number == 1 && e.stream.Compare(r.stream) > 0
}
