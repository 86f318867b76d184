package spread

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// round holds the reads that are sent together.
type round struct {
	service *Reads
	ticket  uint64
	begun   time.Duration
	reads   []read
	keys    []key // in the order of the reads
	shares  []share
	open    int // shares without an answer
}

// read is the request of one client.
type read struct {
	req     *request.Request // nil once it has left the round
	kind    kind
	arrived time.Duration
	keys    int

	first, answered int  // the position of its first key in the round, and the number of those with an answer
	changed         bool // one of them has changed since its floor
}

type key struct {
	text  []byte // the name until it is sent, and then the value
	read  uint16
	share uint16
	next  uint16 // the next key of its share
	state statemachine.KeyState
}

// share holds the keys of one tablet, as a list in round.keys.
type share struct {
	tablet      uint32
	leader      ident.NodeID // zero if it is unknown or out of reach
	floor       floor
	first, last uint16
	keys        int
	sent, done  bool
}

// begin sends a round with some reads of one kind, which have so many keys.
func (s *Reads) begin(reads []read, keys int) {
	slots := s.node.Slots()
	if far := s.node.Links.Longest() > pipeline.FloorLife/3; far || slots.Layout().IsMoving() || len(s.rounds) >= Limit { // a floor must hold for two rounds
		for i := range reads {
			s.refuse(&reads[i], unavailable)
		}
		return
	}
	s.ticket++
	r := &round{service: s, ticket: s.ticket, begun: s.node.Now, reads: reads, keys: make([]key, 0, keys), shares: make([]share, 0, min(keys, slots.Len()))}
	for i := range reads {
		r.add(i, slots)
	}
	if r.open == 0 {
		return
	}
	s.rounds = append(s.rounds, r)
	var own []byte
	for i := range r.shares {
		sh := &r.shares[i]
		if sh.sent || sh.keys == 0 {
			continue
		}
		s.body = r.appendRequest(s.body[:0], slots.Layout().Number(), i)
		if sh.leader == s.node.Self {
			own = slices.Clone(s.body)
			continue
		}
		s.node.Out.Add(sh.leader, false, &wire.KeysRequest{Ticket: r.ticket, Shares: s.body})
		s.node.Router.CountRequest()
	}
	if own != nil { // last, because a client may reuse the names of its keys as soon as its read has ended
		s.serve(s.node.Self, &wire.KeysRequest{Ticket: r.ticket, Shares: own})
	}
}

// add adds the keys of a read to their shares. It refuses the read if a leader is missing, or if this node leads all its tablets: the
// session then reads them without the worker.
func (r *round) add(number int, slots *slot.Map) {
	s, rd := r.service, &r.reads[number]
	rd.first = len(r.keys)
	remote, missing := false, false
	for i := range rd.req.Commands {
		for _, name := range rd.req.Commands[i].Args[1:] {
			at := r.shareOf(slots.TabletOf(rd.kind.database, name))
			leader := r.shares[at].leader
			remote, missing = remote || leader != s.node.Self, missing || leader.IsZero()
			r.keys = append(r.keys, key{text: name, read: uint16(number), share: uint16(at)})
		}
	}
	if missing || !remote {
		r.keys = r.keys[:rd.first]
		s.refuse(rd, unavailable)
	}
	for at := uint16(rd.first); int(at) < len(r.keys); at++ {
		sh := &r.shares[r.keys[at].share]
		if sh.keys == 0 {
			sh.first = at
			r.open++
		} else {
			r.keys[sh.last].next = at
		}
		sh.last = at
		sh.keys++
	}
}

// shareOf returns the number of a tablet's share. A new share takes the floor, before anything of the round is read.
func (r *round) shareOf(tablet uint32) int32 {
	s := r.service
	t := s.tablets[tablet]
	if t == nil {
		t = &known{}
		s.tablets[tablet] = t
	}
	if t.ticket != r.ticket {
		t.ticket, t.share = r.ticket, int32(len(r.shares))
		sh := share{tablet: tablet}
		if t.floor.holds(r.begun) {
			sh.floor = t.floor
		}
		if leader, _ := s.node.Router.Leader(tablet); !leader.IsZero() && s.node.Live(leader) {
			sh.leader = leader
		}
		r.shares = append(r.shares, sh)
	}
	return t.share
}

// take handles the answers of a node. The timeout ends the shares whose answer is damaged.
func (s *Reads) take(from ident.NodeID, m *wire.KeysReply) {
	at, ok := s.find(m.Ticket)
	if !ok {
		return
	}
	r := s.rounds[at]
	for answers := codec.NewReader(m.Shares); len(answers.Rest()) > 0; {
		number, reply := answers.Uvarint(), answers.Blob()
		if answers.Failed() || number >= uint64(len(r.shares)) {
			return
		}
		if sh := &r.shares[number]; sh.sent && !sh.done && sh.leader == from {
			r.end(sh, reply)
		}
	}
}

// giveUp ends the open shares for which fn returns true.
func (r *round) giveUp(fn func(*share) bool) {
	for i := range r.shares {
		if sh := &r.shares[i]; sh.sent && !sh.done && fn(sh) {
			r.end(sh, nil)
		}
	}
}

// end gives the keys of a share their states, and ends the reads that this completes. An empty reply is a refusal.
func (r *round) end(sh *share, reply []byte) {
	s := r.service
	sh.done = true
	if r.open--; r.open == 0 {
		at, _ := s.find(r.ticket)
		s.rounds = slices.Delete(s.rounds, at, at+1)
	}
	found := readFindings(reply)
	if t := s.tablets[sh.tablet]; found.applied > 0 && r.begun >= t.floor.asked {
		t.floor = floor{found.applied, r.begun}
	}
	if found.applied > 0 && sh.leader != s.node.Self {
		s.node.Router.Answered(sh.tablet, found.applied, r.begun)
	}
	outdated := !sh.floor.holds(s.node.Now)
	for n, at := 0, sh.first; n < sh.keys; n, at = n+1, r.keys[at].next {
		k := &r.keys[at]
		k.state, k.text = found.next()
		rd := &r.reads[k.read]
		rd.answered++
		rd.changed = rd.changed || outdated || k.state == statemachine.KeyChanged
		switch {
		case k.state == statemachine.KeyUnavailable:
			s.refuse(rd, unavailable)
		case rd.req == nil || rd.answered < rd.keys:
		case !rd.changed:
			r.answer(rd)
		case rd.kind.repeated > 0:
			s.refuse(rd, pipeline.KeysChange)
		default:
			again := read{req: rd.req, kind: rd.kind, arrived: rd.arrived, keys: rd.keys}
			again.kind.repeated, rd.req = 1, nil
			s.queue = append(s.queue, again)
		}
	}
}

// answer ends a read whose keys are all settled.
func (r *round) answer(rd *read) {
	req, rest := rd.req, r.keys[rd.first:]
	replies := make([][]byte, len(req.Commands))
	for i := range replies {
		c := &req.Commands[i]
		keys := rest[:len(c.Args)-1]
		rest = rest[len(keys):]
		present, size := 0, len("*1024\r\n")
		for j := range keys {
			if size += len(keys[j].text) + len("$4096\r\n\r\n"); keys[j].state != statemachine.KeyAbsent {
				present++
			}
		}
		r.service.node.Router.CountLookups(wire.Lookups{Found: uint64(present), Missed: uint64(len(keys) - present)})
		if c.Spec.Split == eval.Sum {
			replies[i] = resp.AppendInt(nil, int64(present))
		} else {
			replies[i] = appendValues(make([]byte, 0, size), keys)
		}
	}
	rd.req = nil
	req.End(replies, nil)
}

// appendValues appends the reply to MGET.
func appendValues(out []byte, keys []key) []byte {
	out = resp.AppendArray(out, len(keys))
	for i := range keys {
		if keys[i].state == statemachine.KeyString {
			out = resp.AppendBulk(out, keys[i].text)
		} else {
			out = resp.AppendNull(out)
		}
	}
	return out
}
