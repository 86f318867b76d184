// Package scrub holds the progress of the background read that looks for damage in all data of a node. A round over a terabyte takes weeks, so
// the position is stored, and the next process continues there.
//
// The record has the key "nscrub", and exists only from format 6 on. Numbers are uvarints:
//
//	tablet, the beginning of the round in seconds since 1970, 1 if a round has ended then (1 byte), the cursor (package tablet),
//	codec.KeyedChecksum of all that (4 bytes, big endian)
//
// Concurrency: Only the worker uses a Progress. The package is pure.
package scrub

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

var key = []byte("nscrub")

// saveEvery is the number of full parts after which the position is stored: those of half a minute. A node with less data stores none, so it
// writes nothing while it is idle.
const saveEvery = 120

// Progress is the position of the scrub. Times are those of the wall clock, in milliseconds.
type Progress struct {
	// Tablet is the one that is being read. A split does not change its number.
	Tablet uint32
	Cursor tablet.Cursor
	// Rounds counts those that this process has ended.
	Rounds uint64

	begun   int64 // the present round
	follows bool  // another round has ended then
	parts   int   // since the position was stored
	stored  bool  // the store has a position within this round
	due     bool
}

// Load returns the stored progress. If there is none, or if it cannot be read, the first round begins.
func Load(store kv.Reader, now int64) Progress {
	b, err := store.Get(key)
	if record, ok := codec.CutChecksum(key, b); err == nil && ok {
		if p, ok := decode(record); ok {
			return p
		}
	}
	return Progress{begun: now}
}

func decode(record []byte) (Progress, bool) {
	r := codec.NewReader(record)
	p := Progress{Tablet: r.Uvarint32(), begun: int64(r.Uvarint()) * 1000, follows: r.Byte() == 1, Cursor: tablet.DecodeCursor(&r), stored: true}
	return p, r.Done()
}

// Advance notes the position after a full part of the tablet.
func (p *Progress) Advance(to tablet.Cursor) {
	p.Cursor = to
	if p.parts++; p.parts == saveEvery {
		p.parts, p.stored, p.due = 0, true, true
	}
}

// Begin moves to the beginning of a tablet.
func (p *Progress) Begin(t uint32) { p.Tablet, p.Cursor = t, tablet.Cursor{} }

// EndRound begins the next round.
func (p *Progress) EndRound(now int64) {
	*p = Progress{Rounds: p.Rounds + 1, begun: now, follows: true, due: p.stored || p.due}
}

// Save passes the record to write if that is due.
func (p *Progress) Save(write func(*kv.Write)) {
	if !p.due {
		return
	}
	p.due = false
	b := append(binary.AppendUvarint(binary.AppendUvarint(nil, uint64(p.Tablet)), uint64(max(p.begun, 0)/1000)), 0)
	if p.follows {
		b[len(b)-1] = 1
	}
	b = p.Cursor.Append(b)
	write(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: key, Value: binary.BigEndian.AppendUint32(b, codec.KeyedChecksum(key, b))}}})
}

// Report returns the part of the node's status.
func (p *Progress) Report(now int64) wire.Scrub {
	s := wire.Scrub{Round: wire.FirstRound, Seconds: uint64(max(now-p.begun, 0) / 1000)}
	if p.follows {
		s.Round = wire.LaterRound
	}
	return s
}

// AddTo adds the report of a node to the status of the cluster.
func AddTo(out *admin.Status, node string, s wire.Scrub) {
	if s.Round != 0 && (out.Scrub == nil || int64(s.Seconds) > out.Scrub.AgeSeconds) {
		out.Scrub = &admin.Scrub{Node: node, AgeSeconds: int64(s.Seconds), FirstRound: s.Round == wire.FirstRound}
	}
}
