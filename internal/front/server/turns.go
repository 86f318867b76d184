package server

import (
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
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// A user with a limit of work needs a turn from its quota.Limiter for each pipeline. The session waits for it before the first command on
// data, and pays when it has the replies. A transaction waits at EXEC, so it runs wholly or not at all.

const (
	// maxTurnWait is how long a command waits for its turn, unless it is a blocking one. Ruby's redis-client gives up after a second, and
	// Jedis after two.
	maxTurnWait = 800 * time.Millisecond
	// lookEvery is how often a blocking command that waits for its turn checks whether its client is still there.
	lookEvery = time.Second
	// A pipeline needs a further turn when it has used the user's share of oneTurn. Otherwise an endless one would escape the limit.
	oneTurn = 250 * time.Millisecond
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
	refused bool           // the pipeline has got no turn
}

// isHeld reports whether a command needs a turn.
func isHeld(e *entry) bool {
	return (e.usesKeys || e.publishes || e.name == "exec") && e.spec.Flags&eval.Admin == 0
}

// awaitTurn waits until the user's limit allows the last call of the batch. It returns the call, and false if that has its reply already.
func (c *session) awaitTurn(b *batch, k *call, args [][]byte) (*call, bool) {
	t, isExec := &c.turn, k.entry.name == "exec"
	if t.limiter != nil || !k.entry.held || c.transaction.open != isExec || c.transaction.refused {
		return k, true
	}
	if b.plan.Tries() { // the limit has come after the first command of the try
		return k, true
	}
	limiter, longest, blocks := &c.rights.account.Load().Limiter, maxTurnWait, false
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
			longest, blocks = timeout, true
		}
	}
	if t.Wake == nil {
		t.Wake = c.task.Wake
	}
	t.left = time.Duration(c.rights.now().Limits.Work) * oneTurn / (time.Second / time.Microsecond)
	var err error
	if granted, _ := limiter.Ask(&t.Turn, c.kindOf(k.entry, args), b.Now()); !granted {
		k = c.finishBeforeExec(b)
		err = c.waitForTurn(b, limiter, longest, blocks)
	}
	switch {
	case err == nil:
		t.limiter, t.prepaid, t.before = limiter, true, c.counts()
		t.before.Bytes -= int64(c.transaction.size - c.transaction.watchedBytes) // its commands may have come in earlier batches
		return k, true
	case errors.Is(err, blocking.ErrTimeout):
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

// waitForTurn waits at most for longest; 0 means forever. After an error, the session has no turn.
func (c *session) waitForTurn(b *batch, limiter *quota.Limiter, longest time.Duration, blocks bool) (err error) {
	if c.seat != nil { // other users need it
		c.srv.seats.Give(c.seat)
		c.seat = nil
	}
	state, late, begun := &blocked{}, errHeld, b.Now()
	if blocks {
		state.unblock, late = make(chan error, 1), blocking.ErrTimeout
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
		case granted || longest == 0 || left > 0:
		case !blocks && limiter.Overdraw(&c.turn.Turn, now): // a worker takes no further job
			granted, c.turn.left = true, 0
		default:
			err = late
		}
		if granted || err != nil {
			break
		}
		if longest == 0 {
			left = lookEvery
		}
		timer := time.AfterFunc(min(next-now, left, lookEvery), c.task.Wake)
		c.task.Park()
		timer.Stop()
		before := now
		now = b.Now()
		c.held.Add(int64(now - before))
	}
	if err != nil {
		limiter.Withdraw(&c.turn.Turn, b.Now())
		c.turn.left = 0
	} else if blocks {
		c.turn.waited = b.Now() - begun
	}
	c.srv.input.SetBlocked(&c.receiving, false)
	c.srv.blocked.Add(-1)
	c.blocked.Store(nil)
	c.pipeline.Waited()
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

// kindOf returns the kind of a pipeline that begins with a command. The scripts are spread over 256 kinds.
func (c *session) kindOf(e *entry, args [][]byte) quota.Kind {
	kind := quota.Kind(maphash.String(kindSeed, e.name))
	if e.spec.IsScript() {
		kind += quota.Kind(maphash.Bytes(kindSeed, args[1]) % 256)
	}
	if queue := c.transaction.queue; e.name == "exec" && len(queue) > 0 {
		kind += c.kindOf(queue[0].entry, queue[0].args)
	}
	return kind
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
		t.left, t.waited = 0, 0
	}
}

// restTurn ends the turn of a command that begins to wait for data. The attempt that follows the wait is charged without a turn.
func (c *session) restTurn() {
	if limiter := c.turn.limiter; limiter != nil {
		c.payTurn(0, false)
		c.turn.limiter, c.turn.before = limiter, c.counts()
	}
}
