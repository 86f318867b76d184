package coordinator

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving/notices"
)

// maxPart is the size of the changes in one Prepare.
const maxPart = 4 << 20

// decide goes on when the confirmed commands are those of the batch.
func (b *batch) decide() {
	c := b.c
	if b.executed() == 0 && b.needsAll && b.confirmed == b.evaluated {
		c.retry.all = true
		b.abort()
		return
	}
	b.cut(b.confirmed)
	b.sortRequests()
	if len(b.requests) == 0 {
		b.abort()
		return
	}
	changes, err := b.draft.Changes()
	if err != nil {
		b.fail()
		return
	}
	b.events = b.draft.Events()
	b.divide(changes)
	if share := b.draft.Share(); share.History != 0 && (!changes.Empty() || len(share.Commands) > 0) {
		b.divideHistory(share)
	}
	b.prepare()
}

// sortRequests keeps the requests with a reply. Those that were not evaluated return to the queue. The others need a key that is not
// available now. If such a request may hold the commands of several clients, the commit records that it is not executed. Then its node can
// safely part it.
func (b *batch) sortRequests() {
	var kept, refused []*pending
	n := 0
	for i := range b.items {
		it := &b.items[i]
		switch {
		case i > 0 && b.items[i-1].request == it.request:
			continue
		case it.reply == nil && (len(it.request.commands) == 1 || !b.c.group.Format().Has(format.DividedBatches)):
			refused = append(refused, it.request)
		default:
			kept = append(kept, it.request)
		}
		n++
	}
	b.c.requeue(b.requests[n:])
	b.requests = kept
	for _, p := range refused {
		b.c.refuse(p, request.TabletUnavailable)
	}
}

// divide gives each tablet its changes.
func (b *batch) divide(all txn.Changes) {
	keys, stamps := all.Keys, all.Stamps
	all.Keys, all.Stamps = nil, nil
	for _, p := range b.asked {
		p.changes = all
	}
	for _, change := range keys {
		p := b.data.keys[change.Key].part
		p.changes.Keys = append(p.changes.Keys, change)
	}
	for _, s := range stamps {
		p := b.data.part(b.data.slots.Tablet(s.Slot))
		p.changes.Stamps = append(p.changes.Stamps, s)
	}
}

// divideHistory gives the commands of the batch to the tablet with the most changed keys, and a part to each other one that will prepare
// it. One that was only read needs it too: Prepare deletes an expired key in its old place, and that must precede its creation in the new one.
func (b *batch) divideHistory(share backlog.Share) {
	used := slices.DeleteFunc(slices.Clone(b.asked), func(p *part) bool { return len(p.checks()) == 0 && !b.data.usedAll })
	if len(used) == 0 {
		return
	}
	carrier := slices.MaxFunc(used, func(p, q *part) int { return len(p.changes.Keys) - len(q.changes.Keys) })
	markHistory(&share, carrier, used)
	carrier.changes.History = share.Append(nil)
}

// markHistory gives each used tablet but the carrier a record that names the carrier, and lists it in the carrier's share.
func markHistory(share *backlog.Share, carrier *part, used []*part) {
	other := (&backlog.Share{History: share.History, Kind: backlog.Part, Tablets: []uint32{carrier.tablet()}}).Append(nil)
	for _, p := range used {
		if p != carrier {
			p.changes.History, share.Tablets = other, append(share.Tablets, p.tablet())
		}
	}
}

// prepare sends a Prepare to each tablet that was used, and releases the others.
func (b *batch) prepare() {
	b.phase = preparing
	b.asked = slices.DeleteFunc(b.asked, func(p *part) bool {
		checks := p.checks()
		if len(checks) == 0 && !b.data.usedAll {
			b.end(p, false, nil)
			return true
		}
		first := txn.Prepare{Batch: b.id, Basis: p.first.Basis, Time: p.first.Time, Whole: b.data.usedAll, Checks: checks}
		if b.format.Has(format.RisingTimes) {
			first.Micros = b.microsFor(p)
		}
		if b.data.scanned {
			first.Applied = p.first.Applied
		}
		var encoded []byte
		if !p.changes.Empty() {
			p.changes.Time = p.first.Time
			encoded = p.changes.Append(nil)
		}
		p.prepared = true
		b.preparePart(p, first, encoded)
		return false
	})
	if len(b.calls) == 0 {
		b.prepared()
	}
}

// preparePart sends the next part of the encoded changes, and the others after its answer.
func (b *batch) preparePart(p *part, m txn.Prepare, changes []byte) {
	m.Changes, changes = changes[:min(len(changes), maxPart)], changes[min(len(changes), maxPart):]
	message := m.Append(nil)
	b.await(txn.NewRequest(p.tablet(), txn.PrepareCommand, message, nil), len(message), func(k *call) {
		index, answered := k.number()
		p.index = index
		switch {
		case !answered:
			b.unanswered(k)
		case index == 0:
			b.conflict()
		case len(changes) > 0:
			b.preparePart(p, txn.Prepare{Batch: b.id, Part: m.Part + 1}, changes)
		case len(b.calls) == 0:
			b.prepared()
		}
	})
}

// prepared proposes the commit.
func (b *batch) prepared() {
	now := b.c.node.Now
	b.c.pace.note(duration{now - b.begunAt, now + b.c.timeout}, now)
	b.committed = b.results()
	m := statemachine.Commit{Batch: b.id, Results: slices.Clone(b.committed), Scripts: b.draft.Scripts()}
	for i := range m.Results {
		if tooLong(m.Results[i].Replies) {
			m.Results[i].Replies = nil
		}
	}
	for _, p := range b.asked {
		m.Tablets = append(m.Tablets, p.tablet())
		if p.share.tail != nil {
			m.Carrier, m.Tail = p.tablet(), p.share.tail
		}
	}
	b.phase, b.commit = committing, m.Append(nil)
	b.propose()
}

// tooLong reports whether the commit cannot store the replies to a request. A long reply is alone in its batch.
func tooLong(replies [][]byte) bool {
	return slices.ContainsFunc(replies, func(r []byte) bool { return len(r) > maxReply })
}

// results returns the replies to each request, with the positions of the tablets that it has used.
func (b *batch) results() (list []statemachine.CommitResult) {
	items := b.items
	var layout uint64
	if l := b.data.slots.Layout(); l.MovesBegun() > 0 {
		layout = l.Version
	}
	for _, p := range b.requests {
		result := statemachine.CommitResult{ID: p.id}
		var positions []txn.Position
		for items[0].request != p {
			items = items[1:]
		}
		for i := 0; i < len(items) && items[i].request == p && items[i].reply != nil; i++ {
			result.Replies = append(result.Replies, items[i].reply)
			for _, used := range items[i].parts {
				if used.prepared && used.listedFor != p {
					used.listedFor = p
					positions = append(positions, txn.Position{Tablet: used.tablet(), End: used.slots.End, Index: used.index, Layout: layout})
				}
			}
		}
		result.Replies = append(result.Replies, txn.AppendPositions(nil, positions))
		list = append(list, result)
	}
	return list
}

// propose proposes the commit, perhaps not for the first time. It goes straight to the replica, so that no later leader gets it.
func (b *batch) propose() {
	c := b.c
	k := &call{coordinator: c, then: b.decided}
	b.proposeAt = 0
	commit := tablet.Request{ID: statemachine.RequestID{Boot: b.id.Term, Number: b.id.Serial}, Commands: txn.Commands(txn.CommitCommand, b.commit), Waiter: k}
	commit.Publishing.Messages = b.messages()
	if o := c.group.Write(c.node.Now, &commit, tablet.Fullness{}); o != request.Accepted {
		k.Ended(o, nil)
	}
	c.node.Touch(0)
}

// decided handles the outcome of a proposal of the commit.
func (b *batch) decided(k *call) {
	c := b.c
	committed, known := k.number()
	switch {
	case c.batch != b:
		return
	case !known:
		b.proposeAt = c.node.Now + retryAfter // the entry may still be applied, so the batch must not be aborted
		return
	case committed == 0:
		b.fail()
		return
	}
	b.phase, b.proposeAt = publishing, 0
	c.retry, c.committedAt, c.progressAt = retry{}, c.node.Now, c.node.Now
	if b.shares != nil || b.executed() > 0 {
		c.silence.patience = 0
	}
	finished := make([]func(*call), len(b.asked))
	for i, p := range b.asked {
		changed := c.cache.apply(&p.changes, b.data)
		finished[i] = func(k *call) {
			version, _ := k.number()
			for _, e := range changed {
				e.version = version
			}
		}
	}
	c.cache.trim(b.data)
	c.stats.Batches++
	for i := range b.items {
		c.stats.Hits.Add(b.items[i].lookups)
	}
	parallel := 0
	for i, p := range b.requests {
		done := p.commands[:len(b.committed[i].Replies)-1]
		c.count(done)
		parallel += overtakers(done)
		c.window.countIndependent(done, c.group.Layout(), b.draft.UsedScript)
		if tooLong(b.committed[i].Replies) {
			c.node.Long.Result.Keep(0, p.id, b.committed[i].Replies)
		}
	}
	if s := b.shares; s != nil {
		c.stats.Divided += uint64(len(b.items))
		c.window.unordered += len(b.items) - s.spanning
		c.window.parallel += max(parallel-s.spanning, 0)
	}
	if messages := c.host.Committed(b.events, b.draft.Failure()); messages != nil {
		messages.Then(func(delivered *notices.Batch) { b.finish(finished, delivered) })
	} else {
		b.finish(finished, nil)
	}
}

// finish unlocks the keys of a committed batch, and answers its requests. finished handles the end of each tablet's Finish. delivered has the
// messages of the batch, or is nil.
func (b *batch) finish(finished []func(*call), delivered *notices.Batch) {
	c := b.c
	if c.batch == b {
		c.batch = nil
	}
	c.work = true
	for i, p := range b.asked {
		b.end(p, true, finished[i])
	}
	for i, p := range b.requests {
		replies := b.committed[i].Replies
		if delivered != nil {
			replies = delivered.CountSubscribers(p.commands[:len(replies)-1], replies)
		}
		c.remove(p)
		c.reply(p, replies)
	}
}
