package coordinator

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving/participant"
)

const (
	// After maxPasses passes, or a quarter of the timeout, the commands before the first wrong guess go on alone.
	maxPasses = 8
	// All passes of one command may take the work of so many scripts.
	scriptsPerCommand = 4
	// keyMemory is about the memory for a fetched key, without its bytes.
	keyMemory = 384
	// tabletBytes is what each tablet of a batch adds to the time for all, as if they had to take so many bytes.
	tabletBytes = 4 << 10
	// fetchedShare is the part of the fetched bytes that does so too. A batch that is expensive to repeat waits longer.
	fetchedShare = 8
	// renewEvery is the interval at which a long batch renews its reservations.
	renewEvery = participant.ReserveFor / 2
)

// phase is the step that a batch has reached.
type phase uint8

const (
	fetching phase = iota
	evaluating
	preparing
	committing
	publishing
)

// batch is one attempt to execute some requests.
type batch struct {
	c        *Coordinator
	id       txn.ID
	phase    phase
	reserve  txn.Reserve
	requests []*pending
	format   format.Number // of the evaluation; no tablet of the batch has an older one
	evaluation
	// shares is nil unless the batch is divided. Its draft then stays empty.
	shares *shares
	events statemachine.Events // of all commands, once they are evaluated

	calls       []*call       // that the phase waits for
	asked       []*part       // the tablets that may have a reservation or locks
	scriptLimit int           // in milliseconds
	passAt      time.Duration // when the latest pass began
	begunAt     time.Duration
	renewedAt   time.Duration
	// commit is the encoded statemachine.Commit, and committed holds its results.
	commit    []byte
	committed []statemachine.CommitResult
	// proposeAt is when the commit is proposed again; 0 while it is under way.
	proposeAt time.Duration
}

// begin begins a batch with the first requests of the queue.
func (c *Coordinator) begin() {
	b := &batch{c: c, reserve: txn.Keys, begunAt: c.node.Now, renewedAt: c.node.Now}
	cfg := c.host.Draft()
	cfg.Slots, cfg.Layout = c.group.Slots(), c.node.Slots().Layout()
	cfg.History, cfg.Role = tablet.HistoryOf(c.group).ID, tablet.RoleOf(c.group)
	divided := b.take(&cfg)
	if len(b.items) == 0 {
		return
	}
	c.probe()
	c.serial++
	b.id, b.seed, c.batch = txn.ID{Term: c.term, Serial: c.serial}, c.node.Random.Uint64(), b
	b.data = newFetched(c.node.Slots(), slices.Clone(c.silence.tablets), c.retry.all && len(c.silence.tablets) == 0)
	if layout := b.data.slots.Layout().Number(); layout != c.layout { // the same version of a key may now be a position in another log
		c.cache, c.layout = cache{}, layout
	}
	b.data.time, b.data.room = c.group.Time(c.node.Now), c.host.Room(0)
	if c.retry.whole || b.data.all {
		b.reserve = txn.Whole
	}
	cfg.Source, cfg.Hear = b.data, b.data.heard.hear
	b.format, c.retry.format = cmp.Or(c.retry.format, c.group.Format()), 0
	for _, p := range b.requests { // a later command waits until all its tablets have followed the raise
		b.format = max(b.format, statemachine.Needs(p.commands))
	}
	cfg.Format, b.data.sparing = b.format, b.format.Has(format.NeededValues)
	b.draft = statemachine.NewDraft(cfg)
	if divided {
		b.sendShares(&cfg)
		return
	}
	b.scriptLimit = cmp.Or(cfg.ScriptLimit, command.DefaultScriptTimeLimit)
	if limit := b.draft.Memory().Limit; limit > 0 {
		b.data.maxBytes, b.data.keyBytes = limit+limit/2, keyMemory // pages are not full
	}
	b.wantDeclared()
	b.fetch()
}

// await sends a request for whose answer the phase waits.
func (b *batch) await(r *request.Request, bytes int, then func(*call)) *call {
	k := b.c.send(r, func(k *call) {
		if b.c.batch == b {
			last := b.calls[len(b.calls)-1]
			last.at, b.calls[k.at] = k.at, last
			b.calls = b.calls[:len(b.calls)-1]
			then(k)
		}
	})
	k.limit, k.at = b.c.silence.limit(b.c.node.Links, bytes+tabletBytes*len(b.data.parts)+b.data.bytes/fetchedShare), len(b.calls)
	b.calls = append(b.calls, k)
	return k
}

// fetchRequest returns the request of a fetch.
func (b *batch) fetchRequest(p *part, reserve txn.Reserve, wants []txn.Want) *request.Request {
	return b.request(p, &txn.Fetch{Batch: b.id, Reserve: reserve, Wants: wants})
}

func (b *batch) request(p *part, f *txn.Fetch) *request.Request {
	r := txn.NewRequest(p.tablet(), txn.FetchCommand, f.Append(nil), nil)
	if f.Reserve != txn.Release {
		r.TabletEnd, r.Layout = p.slots.End, b.data.slots.Layout().Number()
	}
	return r
}

// fetch asks all tablets for the data that is wanted.
func (b *batch) fetch() {
	b.phase = fetching
	for _, p := range b.data.parts {
		if len(p.wants) > 0 || b.data.all && p.first == nil {
			b.fetchFrom(p)
		}
	}
	if len(b.calls) == 0 {
		b.fetched()
	}
}

func (b *batch) fetchFrom(p *part) {
	wants, bytes := p.wants, 0
	for i := range wants {
		bytes += itemBytes + int(wants[i].Bytes)
	}
	if !p.asked {
		b.asked = append(b.asked, p)
	}
	p.wants, p.asked = nil, true
	b.await(b.fetchRequest(p, b.reserve, wants), min(bytes, maxPage), func(k *call) {
		switch {
		case !b.learn(p, wants, k):
		case len(p.wants) > 0 && b.data.bytes <= b.data.maxBytes:
			b.fetchFrom(p)
		case len(b.calls) == 0:
			b.fetched()
		}
	})
}

// learn handles the end of a fetch. It returns false if it has aborted the batch.
func (b *batch) learn(p *part, wants []txn.Want, k *call) bool {
	c := b.c
	var a txn.Answer
	err := txn.ErrDamaged
	if k.outcome == request.Done {
		a, err = txn.DecodeAnswer(k.replies[0])
	}
	switch {
	case k.outcome == request.Moved: // the router has learned of the split or the layout
	case k.outcome == request.Invalid:
		b.blame("ERR a stored record is damaged, and there is no other replica to mend it from (SET replaces it)")
	case err != nil:
		b.unanswered(k)
		return false
	case a.Finished >= b.id.Serial:
		c.serial = max(c.serial, a.Finished)
	case a.TabletFormat() < b.format:
		c.retry.format = a.TabletFormat()
	case b.data.learn(p, wants, &a, &c.cache) != nil:
		b.conflict()
		return false
	default:
		return true
	}
	b.fail()
	return false
}

// blame gives the first command an error as its reply in the next batch if it is alone, and otherwise makes it so.
func (b *batch) blame(problem string) {
	if len(b.items) == 1 {
		b.requests[0].problem = problem
	}
	b.c.retry.alone = true
}

// fetched goes on when all answers are there.
func (b *batch) fetched() {
	if b.passes > 0 {
		b.confirmed = b.firstEarly(b.data.firstWrong(b.incomplete))
	}
	tooLarge, tooSlow := b.data.bytes > b.data.maxBytes, b.passes >= maxPasses && time.Duration(b.work) > scriptsPerCommand*time.Duration(b.scriptLimit)*time.Millisecond
	now := b.c.node.Now
	enough := b.passes >= maxPasses || tooLarge || b.passes > 0 && now >= b.begunAt+b.c.timeout/4
	switch {
	case b.passes > 0 && b.confirmed == b.evaluated, enough && b.executed() > 0:
		b.decide()
		b.shed()
		return
	case enough && len(b.items) > b.confirmed+1:
		b.cut(b.confirmed + 1)
		b.work = 0
		if tooLarge {
			b.c.retry.alone = true // its declared keys may not be there
			b.abort()
			return
		}
	case tooLarge:
		b.items[b.confirmed].problem = b.readsTooMuch()
	case tooSlow:
		b.items[b.confirmed].problem = fmt.Sprintf("ERR the command has no effect, because its keys are in several tablets and it finds them one after the other: "+
			"more than %d times the work of %d ms (CONFIG SET %s)", scriptsPerCommand, b.scriptLimit, command.ScriptTimeLimit)
	case b.holdsUpOthers():
		b.items[b.confirmed].problem = fmt.Sprintf("ERR the command has no effect, because its keys are in several tablets and it finds them one after the other: "+
			"%d runs have used up the time that it has of --request-timeout. Declare its keys, or keep them in one slot", b.passes)
		b.begunAt = now // it says nothing about the pace of other batches
	}
	b.phase, b.passAt = evaluating, now
	b.passes++
	b.c.stats.Passes++
	if !b.heavy() {
		b.pass()
		b.passed()
		return
	}
	b.c.node.Background(b.pass, func() {
		if b.c.batch == b {
			b.passed()
			b.c.work = true
		}
	})
}

// holdsUpOthers reports whether the only command of the batch has to end, because another pass would let the requests time out that wait
// for the coordinator or for the reserved keys. So it has if its own client has stopped waiting. A batch that has done little is not to blame.
func (b *batch) holdsUpOthers() bool {
	if b.passes < maxPasses && b.work <= maxWork || len(b.items) > b.confirmed+1 {
		return false
	}
	it, now := &b.items[b.confirmed], b.c.node.Now
	late := now+(now-b.passAt) >= b.begunAt+b.c.timeout*3/4 || it.request.deadline > 0 && now >= it.request.deadline
	return late && !it.request.moves && it.command.UsesOtherKeys()
}

// shed frees the data of a large batch whose changes are encoded. The replicas on this node are about to need as much memory.
func (b *batch) shed() {
	if b.phase < preparing || b.data.bytes+b.draft.Bytes() <= maxCache {
		return
	}
	b.c.cache = cache{} // it gets no changes
	b.draft.Release()
	for _, p := range b.data.parts {
		p.changes = txn.Changes{}
		for _, d := range p.keys {
			d.pages = nil
		}
	}
}

// passed goes on after a pass.
func (b *batch) passed() {
	if err := b.draft.Err(); err != nil {
		b.c.group.NoteCorruption(err)
		b.c.node.Touch(0)
		if b.c.group.OnlyReplica() {
			b.blame("ERR a stored script or function is damaged, and there is no other replica to mend it from (load it again)")
		}
		b.fail()
		return
	}
	b.fetch()
}

// tick aborts the batch if a tablet is silent, and repeats what has to be.
func (b *batch) tick() {
	c := b.c
	if b.phase >= committing {
		if b.proposeAt > 0 && c.node.Now >= b.proposeAt {
			b.propose()
		}
		return
	}
	silent := false
	for _, k := range b.calls {
		if c.node.Now < k.sent+k.limit {
			continue
		}
		if leader, _ := c.node.Router.Leader(k.tablet); c.node.Links.To(leader).Occupied && c.silence.mayExtend(k) {
			k.extend(c.node.Now) // the request or its answer may be a long message, or wait for one
		} else {
			c.silence.note(k.tablet, c.node.Now)
			silent = true
		}
	}
	switch {
	case silent:
		c.stats.Timeouts++
		c.silence.patience = min(c.silence.patience+1, maxPatience)
		c.cache = cache{}
		b.fail()
	case c.node.Now >= b.renewedAt+renewEvery && b.phase != preparing:
		b.renewedAt = c.node.Now
		for _, p := range b.asked {
			if p.first != nil && !p.renewing {
				p.renewing = true
				c.send(b.fetchRequest(p, b.reserve, nil), func(*call) { p.renewing = false })
			}
		}
	}
}

// unanswered repeats the batch without the tablet of a call that has failed.
func (b *batch) unanswered(k *call) {
	b.c.silence.note(k.tablet, b.c.node.Now)
	b.c.stats.Timeouts++
	b.fail()
}

// conflict repeats the batch with whole tablets reserved.
func (b *batch) conflict() {
	b.c.stats.Conflicts++
	b.c.retry.whole = true
	b.fail()
}

// fail repeats the batch, after a pause if it has failed before.
func (b *batch) fail() {
	r := &b.c.retry
	if r.failures++; r.failures > 1 {
		r.at = b.c.node.Now + retryAfter
	}
	b.abort()
}

// abort ends the batch before its commit. Its requests return to the queue.
func (b *batch) abort() {
	c := b.c
	c.batch = nil
	for _, p := range b.asked {
		b.end(p, false, nil)
	}
	if b.phase == evaluating {
		c.cache = cache{} // another goroutine may still read its pages
	} else {
		c.cache.trim(b.data)
	}
	c.requeue(b.requests)
}

// end tells a tablet that the batch has ended. then is that of the Finish, if the tablet needs one.
func (b *batch) end(p *part, committed bool, then func(*call)) {
	if p.prepared {
		f := txn.Finish{Batch: b.id, Committed: committed}
		if committed {
			f.Tail = p.share.tail
		}
		b.c.send(txn.NewRequest(p.tablet(), txn.FinishCommand, f.Append(nil), nil), then)
	} else {
		b.c.send(b.fetchRequest(p, txn.Release, nil), nil)
	}
}
