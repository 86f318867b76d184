package server

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/front/quota"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/worklog"
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// A user with a limit of work needs a turn from its quota.Limiter for each pipeline. The session waits for it before the first command on
// data, and pays when it has the replies. A transaction waits at EXEC, so it runs wholly or not at all.

const (
	// maxTurnWait bounds the sum of a pipeline's waits for turns, without those of blocking commands. Ruby's redis-client gives up
	// after a second, and Jedis after two. go-redis then sends the whole pipeline again.
	maxTurnWait = 800 * time.Millisecond
	// lookEvery is how often a blocking command that waits for its turn checks whether its client is still there.
	lookEvery = time.Second
	// overdrawEvery is how often such a command tries to overdraw after its timeout.
	overdrawEvery = 100 * time.Millisecond
	// A pipeline needs a further turn when it has used the user's share of oneTurn. Otherwise an endless one would escape the limit.
	oneTurn = 250 * time.Millisecond
	// The work log keeps few entries, so a batch on a turn runs in pieces of leastPiece calls. A piece with less work than cheapPiece
	// doubles the size of the next one, so that cheap writes need few rounds of Raft.
	leastPiece = 64
	cheapPiece = leastPiece / 2 * worklog.Least
)

// errHeld ends a wait for a turn that has taken too long.
var errHeld = errors.New("no turn")

// turn is a session's part in the limit of its user's work.
type turn struct {
	quota.Turn
	limiter *quota.Limiter // not nil while a batch runs on the turn
	prepaid bool           // the batch is the first of the turn
	before  report.Counts  // of the session when the batch began
	left    time.Duration  // the work that further batches of the pipeline may do
	waited  time.Duration  // by the current blocking command
	held    time.Duration  // the sum that maxTurnWait bounds
	extra   int            // the calls beyond leastPiece that the current piece may have
	refused bool           // the pipeline has got no turn
}

// isHeld reports whether a command needs a turn.
func isHeld(e *entry) bool {
	return (e.usesKeys || e.publishes || e.name == "exec") && e.spec.Flags&eval.Admin == 0
}

// awaitTurn waits until the user's limit allows the last call of the batch. It returns the call, and false if that has its reply already.
func (c *session) awaitTurn(b *batch, k *call, args [][]byte) (*call, bool) {
	t, isExec := &c.turn, k.entry.name == "exec"
	if !k.entry.held || c.transaction.open != isExec || c.transaction.refused {
		return k, true
	}
	if b.plan.Tries() { // its first command has the turn, or has come before the limit
		return k, true
	}
	if t.limiter != nil {
		if t.endsPiece(len(b.calls) - 1) {
			k = c.finishPiece(b)
		}
		return k, true
	}
	limiter, longest, blocks := &c.rights.account.Load().Limiter, maxTurnWait-t.held, false
	if t.refused = t.refused && c.pipeline.Failed(); t.refused {
		c.refuseHeld(b, k)
		return k, false
	}
	if t.left > 0 {
		t.limiter, t.before = limiter, c.counts()
		return k, true
	}
	if k.entry.spec.Blocking != nil {
		if timeout, waits := k.entry.spec.Blocking.Timeout(args); waits {
			longest, blocks = cmp.Or(timeout, quota.Never), true
		}
	}
	if t.Wake == nil {
		t.Wake = c.task.Wake
	}
	t.left = time.Duration(c.rights.now().Limits.Work) * oneTurn / (time.Second / time.Microsecond)
	var err error
	if granted, _ := limiter.Ask(&t.Turn, c.kindOf(k.entry, args), b.Now()); !granted {
		k = c.finishBeforeExec(b)
		if blocks {
			err = c.prepareHold(b, k.entry.spec, args)
		}
		if err == nil {
			err = c.waitForTurn(b, limiter, longest, blocks)
		}
		if err != nil {
			limiter.Withdraw(&t.Turn, b.Now())
			t.left = 0
		}
	}
	switch {
	case err == nil:
		t.limiter, t.prepaid, t.before = limiter, true, c.counts()
		t.before.Bytes -= int64(c.transaction.size - c.transaction.watchedBytes) // its commands may have come in earlier batches
		return k, true
	case errors.Is(err, blocking.ErrTimeout): // CLIENT UNBLOCK
		b.inline = c.appendTimeout(b.inline)
	case errors.Is(err, errHeld):
		t.refused = true
		c.pipeline.NoteFailure(slot.All, true, b.Now())
		c.refuseHeld(b, k)
	default:
		b.inline = c.appendError(b.inline, err)
		k.muted = k.muted || c.gaveUp
	}
	return k, false
}

// endsPiece reports whether so many calls are a whole piece of a batch.
func (t *turn) endsPiece(calls int) bool { return t.limiter != nil && calls >= leastPiece+t.extra }

// finishPiece is like finishBeforeExec, and begins the next piece.
func (c *session) finishPiece(b *batch) *call {
	t, before := &c.turn, c.work.Load()
	k := c.finishBeforeExec(b)
	if c.work.Load()-before < cheapPiece {
		t.extra += leastPiece + t.extra
	} else {
		t.extra = 0
	}
	b.resumed, b.workBefore = time.Now(), c.srv.cfg.Work.Count()
	return k
}

// prepareHold precedes the wait of a blocking command for its turn. It replaces $ in the arguments of XREAD, so that the client gets the
// entries that are added meanwhile.
func (c *session) prepareHold(b *batch, spec *eval.Spec, args [][]byte) error {
	c.taker.ServedAtOnce = false // a try that finds nothing would wait for a turn again
	if v := c.rights.now(); !v.All() && spec.CheckRights(&v.Rights, c.rights.database(), args).Reason != acl.Allowed {
		return nil
	}
	pinned, err := blocking.PinIDs(c.onLoop(), &waitingSession{c: c, batch: b}, args)
	copy(args, pinned)
	if c.caching != nil {
		c.releaseHeld()
	}
	return err
}

// waitForTurn waits for longest, and then tries to overdraw. If that fails, only a blocking command goes on waiting: an error would end
// some workers, and a null would be wrong if there is data.
func (c *session) waitForTurn(b *batch, limiter *quota.Limiter, longest time.Duration, blocks bool) (err error) {
	if c.seat != nil { // other users need it
		c.srv.seats.Give(c.seat)
		c.seat = nil
	}
	state, begun := &blocked{}, b.Now()
	if blocks {
		state.unblock = make(chan error, 1)
	}
	c.blocked.Store(state)
	c.srv.blocked.Add(1)
	c.srv.input.SetBlocked(&c.receiving, true)
	for now := begun; ; {
		granted, next := limiter.Poll(&c.turn.Turn, now)
		left := longest - (now - begun)
		switch err = c.interruption(); {
		case err != nil:
		case c.quit:
			err = fanout.ErrGone
		case granted || left > 0:
		case limiter.Overdraw(&c.turn.Turn, now):
			granted, c.turn.left = true, 0
		case blocks:
			left = overdrawEvery
		default:
			err = errHeld
		}
		if granted || err != nil {
			break
		}
		timer := time.AfterFunc(min(next-now, left, lookEvery), c.task.Wake)
		c.task.Park()
		timer.Stop()
		before := now
		now = b.Now()
		c.held.Add(int64(now - before))
	}
	if blocks {
		c.pipeline.Waited()
	} else {
		c.turn.held += b.Now() - begun
	}
	if blocks && err == nil {
		c.turn.waited = b.Now() - begun
	}
	c.srv.input.SetBlocked(&c.receiving, false)
	c.srv.blocked.Add(-1)
	c.blocked.Store(nil)
	b.resumed, b.workBefore = time.Now(), c.srv.cfg.Work.Count()
	return err
}

// refuseHeld answers a call that has got no turn.
func (c *session) refuseHeld(b *batch, k *call) {
	if c.transaction.open {
		c.endTransaction()
	}
	c.refusals.Add(1)
	k.rejected, k.failed = true, true
	b.inline = resp.AppendError(b.inline, fmt.Sprintf("TRYAGAIN the user has used up its share of this node, %s of a core (`quord users limit`); "+
		"the command was not executed", acl.WorkText(c.rights.now().Limits.Work)))
}

// shorten returns what the wait for its turn has left of the timeout of a blocking command.
func (t *turn) shorten(timeout time.Duration) time.Duration {
	if timeout > 0 {
		timeout = max(timeout-t.waited, time.Millisecond)
	}
	t.waited = 0
	return timeout
}

var kindSeed = maphash.MakeSeed()

// kindOf returns the kind of a pipeline that begins with a command. The scripts are spread over 4,096 kinds.
func (c *session) kindOf(e *entry, args [][]byte) quota.Kind {
	kind := quota.Kind(maphash.String(kindSeed, e.name)) &^ quota.Plain
	switch queue := c.transaction.queue; {
	case e.name == "exec" && len(queue) > 0:
		kind ^= c.kindOf(queue[0].entry, queue[0].args)
		for i := range queue {
			if !isPlain(queue[i].entry.spec) {
				return kind &^ quota.Plain
			}
		}
	case e.spec.IsScript():
		kind ^= quota.Kind(maphash.Bytes(kindSeed, args[1]) % 4096)
	case isPlain(e.spec):
		kind |= quota.Plain
	}
	return kind
}

// isPlain reports whether a command is fast, or writes one key. Workers keep their jobs with such commands.
func isPlain(s *eval.Spec) bool {
	return s.Flags&eval.Fast != 0 || s.IsWrite() && !s.HasSeveralKeys()
}

// payTurn charges the user for a batch that has run on a turn, and for bytes that the session has not counted since then. The turn ends unless the pipeline goes on.
func (c *session) payTurn(bytes int, goesOn bool) {
	t := &c.turn
	if t.limiter != nil {
		used := c.counts().Since(t.before)
		used.Bytes += int64(bytes)
		if work, now := used.Cost(), c.srv.backend.Now(); t.prepaid {
			t.limiter.End(&t.Turn, work, now)
		} else {
			t.limiter.Charge(work, now)
		}
		t.limiter, t.prepaid, t.left = nil, false, t.left-used.Cost()
	}
	if !goesOn {
		t.left, t.waited, t.held, t.extra = 0, 0, 0, 0
	}
}

// restTurn returns the advance of a command that begins to wait for data. The attempt that follows the wait needs no further turn.
func (c *session) restTurn() {
	if t := &c.turn; t.limiter != nil {
		counts := c.counts()
		t.limiter.Rest(&t.Turn, counts.Since(t.before).Cost(), c.srv.backend.Now())
		t.before, t.left, t.held = counts, 0, 0
	}
}
