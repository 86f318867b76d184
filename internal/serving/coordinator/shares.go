package coordinator

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

const (
	// centralFor is how long no batch is divided after the tablets have refused two in a row. A refused batch is wasted work.
	centralFor = time.Second
	// maxSkew is how far the time of a tablet may be from that of tablet 0, in milliseconds, if a command uses the time of the batch.
	maxSkew = 100
)

// dividing is what the coordinator has learned from earlier batches.
type dividing struct {
	refused     bool          // the latest divided batch was refused
	pausedUntil time.Duration // no batch is divided before
	// commands bounds a divided batch, unless it is 0. A refusal halves it, and then it grows slowly.
	commands int
	keys     int // of the latest batch of any kind
}

// shares takes a divided batch up to its commit.
type shares struct {
	division
	batch *batch
	// carrier is the tablet that gets the history, or nil. record is its record, and rest is that of its txn.Result.
	carrier *part
	record  backlog.Share
	rest    []byte
	bytes   int           // of the outputs so far
	limit   time.Duration // of the calls with the shares
}

// sendShares divides the batch, and sends each tablet its share.
func (b *batch) sendShares(cfg *statemachine.DraftConfig) {
	s := &shares{batch: b, division: division{data: b.data}}
	bytes := s.cut(b.items, cfg.Cached)
	b.phase, b.asked, b.shares = preparing, b.data.parts, s
	common := txn.Share{
		Format: cfg.Format, MaxValue: cfg.MaxValue, Memory: cfg.Memory, Notify: cfg.Notify, Cached: cfg.Cached, Role: cfg.Role, Time: b.data.time,
	}
	if cfg.History != 0 && s.writes {
		s.carrier = slices.MaxFunc(b.asked, func(p, q *part) int { return p.share.count - q.share.count })
		s.record, common.History = backlog.Share{History: cfg.History, Kind: backlog.Carrier}, uint64(cfg.History)
		markHistory(&s.record, s.carrier, b.asked)
	}
	bytes += len(s.order) * itemBytes // each call may wait for all shares, because one node may lead all tablets
	for i, p := range b.asked {
		own := common
		own.Seed, own.Mark, own.Commands = b.seed+uint64(i*txn.MaxShared), p.changes.History, p.share.commands
		own.MaxBytes = min(b.maxChanges()/len(b.asked)+2*p.share.bytes, maxPart) // together about the memory of a central batch
		p.prepared = true
		k := b.await(b.request(p, &txn.Fetch{Batch: b.id, Reserve: txn.Keys, Share: &own}), bytes, func(k *call) { s.learn(p, k) })
		k.limit += b.c.silence.limit(b.c.node.Links, 0) // the call is a fetch and a Prepare
		s.limit = k.limit
	}
}

// learn handles a tablet's answer to its share.
func (s *shares) learn(p *part, k *call) {
	b, c := s.batch, s.batch.c
	var r txn.Result
	err := txn.ErrDamaged
	if k.outcome == request.Done {
		r, err = txn.DecodeResult(k.replies[0])
	}
	s.bytes += len(r.Outputs)
	switch {
	case k.outcome == request.Moved: // the router has learned of the split or the layout
		b.fail()
	case err != nil && k.outcome != request.Invalid:
		b.unanswered(k)
	case r.Finished >= b.id.Serial:
		c.serial = max(c.serial, r.Finished)
		b.fail()
	case r.Unfit > 0:
		s.giveUp(s.requestOf(p, int(r.Unfit)))
	case r.Index == 0, s.bytes > maxReplies, r.Time != 0 && s.skewed(r.Time):
		s.giveUp(nil)
	default:
		p.index, p.share.outputs = r.Index, codec.NewReader(r.Outputs)
		if c.retry.failures == 0 {
			c.progressAt = c.node.Now
		}
		if p == s.carrier {
			s.rest = r.Rest
		}
		if len(b.calls) == 0 {
			s.joinAll()
		}
	}
}

// skewed reports whether the time at which a tablet has evaluated its share lies outside the batch, by the time of tablet 0. A TTL
// that begins at the time of the batch would then be wrong in that tablet.
func (s *shares) skewed(time int64) bool {
	c := s.batch.c
	return time < s.data.time-maxSkew || time > c.group.Time(c.node.Now)+maxSkew
}

// requestOf returns the request with the nth command of a share, counted from 1, or nil.
func (s *shares) requestOf(p *part, n int) *pending {
	for i := range s.batch.items {
		it := &s.batch.items[i]
		for _, used := range it.parts {
			if used != p {
				continue
			}
			if n--; n == 0 {
				return it.request
			}
		}
	}
	return nil
}

// giveUp aborts the batch after a refusal. The request that has caused it, if one is known, goes into a central batch.
// Otherwise the batch may have been too large.
func (s *shares) giveUp(cause *pending) {
	c := s.batch.c
	d := &c.dividing
	if cause != nil {
		cause.divisible = false
	} else {
		d.commands = max(len(s.batch.items)/2, fewCommands)
	}
	if d.refused {
		d.pausedUntil = c.node.Now + centralFor
	}
	d.refused = true
	c.stats.Refused++
	s.batch.abort()
}

// joinAll goes on when all tablets have locked their keys. With history, the carrier still lacks its record.
func (s *shares) joinAll() {
	b := s.batch
	replies := make([]byte, 0, 16*len(b.items))
	if s.carrier != nil {
		s.history = s.record.Append(make([]byte, 0, s.bytes)) // the commands are the end of the record
	}
	for i := range b.items {
		it, start, ok := &b.items[i], len(replies), false
		if replies, ok = s.join(it.command, replies); !ok {
			s.giveUp(it.request)
			return
		}
		it.reply = slices.Clip(replies[start:])
	}
	d := &b.c.dividing
	b.events, d.refused, d.commands = s.events, false, min(d.commands+d.commands/16, maxCommands)
	if s.carrier == nil {
		b.prepared()
		return
	}
	tail := append(codec.AppendBlob(nil, s.history), s.rest...)
	if len(tail) <= txn.MaxTail && b.format.Has(format.RecordsWithCommits) { // a tablet with an older format has refused its share
		s.carrier.share.tail = tail
		b.prepared()
		return
	}
	b.preparePart(s.carrier, txn.Prepare{Batch: b.id, Part: 1}, tail)
	b.calls[0].limit = max(b.calls[0].limit, s.limit) // the record is about as large as all shares
}
