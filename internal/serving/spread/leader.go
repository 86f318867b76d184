package spread

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// asked is a request at the node that leads its tablets.
type asked struct {
	service *Reads
	from    ident.NodeID
	ticket  uint64
	late    bool // the shares that did not wait are answered
}

// askedShare is the tablet.Waiter of one share.
type askedShare struct {
	*asked
	number   uint64
	tablet   uint32
	commands [1]request.Command
	notes    tablet.ReadNotes
	ended    bool
	reply    []byte
}

// serve passes each share to its tablet, which confirms its leadership as for any other read.
func (s *Reads) serve(from ident.NodeID, m *wire.KeysRequest) {
	layout, shares := decodeRequest(m.Shares)
	a := &asked{service: s, from: from, ticket: m.Ticket}
	for i := range shares {
		sh := &shares[i]
		sh.asked = a
		o := s.host.Read(sh.tablet, tablet.Request{
			Commands: sh.commands[:], Waiter: sh, Known: request.Known{Layout: layout}, From: s.node.Self, Merged: true, Notes: &sh.notes,
		})
		if o != request.Accepted {
			sh.Ended(o, nil)
		}
	}
	a.late = true
	a.send(shares...)
}

// Ended implements tablet.Waiter.
func (sh *askedShare) Ended(o request.Outcome, replies [][]byte) {
	if sh.ended = true; o == request.Done && len(replies) == 1 {
		sh.reply = replies[0]
	}
	sh.service.host.Served(len(sh.reply), wire.Lookups{Found: sh.notes.Found, Missed: sh.notes.Missed})
	if sh.late {
		sh.send(*sh)
	}
}

// send answers the shares that have ended.
func (a *asked) send(shares ...askedShare) {
	s := a.service
	s.body = s.body[:0]
	for i := range shares {
		if sh := &shares[i]; sh.ended {
			s.body = codec.AppendBlob(binary.AppendUvarint(s.body, sh.number), sh.reply)
		}
	}
	switch {
	case len(s.body) == 0:
	case a.from == s.node.Self:
		s.take(a.from, &wire.KeysReply{Ticket: a.ticket, Shares: slices.Clone(s.body)})
	default:
		s.node.Out.Add(a.from, false, &wire.KeysReply{Ticket: a.ticket, Shares: s.body})
	}
}
