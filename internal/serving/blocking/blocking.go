// Package blocking executes the commands that wait at the client's node: BLPOP and its relatives for data, and WAIT for replicas.
//
// A command that finds no data asks the leaders of its keys to tell when there is some (eval.Blocking; package waits is the leader's side).
// Then it makes another attempt. Each attempt is a request of its own, so a client that waits holds neither memory nor a place in a log.
// A leader promises each element to the client that has waited longest. A client that does not take it declines the promise.
//
// Without a leader, a command waits beyond its timeout, as at a paused Redis. An error would end some workers, and a null would hide the
// outage. Only a cluster-aware client gets an error, because it can go to another node.
//
// Concurrency: A Taker belongs to one connection. The answers to its questions come from any goroutine, also after the command has ended.
// The package is pure.
package blocking

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/stream"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

const (
	// askAgain bounds the time between two questions to the leader.
	askAgain = 10 * time.Second
	// lookAgain bounds the time until a command that waits notices that its client has gone, or that its keys are moving.
	lookAgain = time.Second
	// lookTogether is the grid for these looks. To wake a thread for each of thousands of clients would cost more than the looks.
	lookTogether = 100 * time.Millisecond
	// tryMoving is the time between two attempts while a key is moving to another slot. No leader can tell of its data.
	tryMoving = 100 * time.Millisecond
	// firstAnswer is how long a command waits for the first answer of the leader, even if its timeout is shorter. The client
	// would otherwise get nothing though there is data.
	firstAnswer = time.Second
	// searchFor is how long a question looks for a leader before the command learns that there is none. It is less than firstAnswer.
	// The command asks the next leader to wait as long, and so learns soon that there is one again.
	searchFor = 500 * time.Millisecond
	// rest is the pause after an attempt that has found no leader. The leader of another key may tell of data at once.
	rest = 200 * time.Millisecond
	// soon is the time within which a command has hardly waited. The next one of the client probably will not, either, so it is
	// tried at once. The way to a far leader comes on top; it is about half the time of an attempt.
	soon = 2 * time.Millisecond
	// forever replaces a timeout of 0, and bounds all others, so that they can be added to the time.
	forever = 100 * 365 * 24 * time.Hour
)

// ErrTimeout is returned when no data has come in time. A fanout.Host returns it from Wait to end a command as its timeout would.
var ErrTimeout = errors.New("blocking: the timeout has passed")

// errWaits tells that a command can only go on after a call of Wake, or at Take.WakeAt.
var errWaits = errors.New("blocking: the command waits")

// errNoLeader is the result of an attempt that was not executed, and has to wait for a leader.
var errNoLeader = errors.New("blocking: no leader has answered")

// errOutage is the answer to a cluster-aware client whose command has found no leader for the request timeout.
var errOutage = &request.Failure{
	Outcome: request.NoMajority,
	Message: "a tablet that the command needs has had no leader for --request-timeout; nothing was applied. `quord status` names the nodes to start",
}

// Session is the connection of a command that waits.
type Session interface {
	// Allow returns an error if the client's user may no longer execute the command.
	Allow(cmd request.Command) error
	// SetBlocked tells when the client begins to wait, and when it stops.
	SetBlocked(blocked bool)
	// BeforeAttempt may set Named and Copies of a request. AfterAttempt gets it when it has ended.
	BeforeAttempt(r *request.Request)
	AfterAttempt(r *request.Request)
	// HasHints reports whether a write of the client is still a hint, which no replica has.
	HasHints() bool
}

// Taker executes the commands of one connection that wait for data.
type Taker struct {
	// ServedAtOnce is set if the last command has hardly waited. The next one is then tried before the leader is asked.
	ServedAtOnce bool
	// Consumers are those of the node. If it is nil, a consumer is recorded only when it gets entries.
	Consumers *Consumers
}

// deadline returns the end of a timeout that begins now. A timeout of 0 has none.
func deadline(now, timeout time.Duration) time.Duration {
	if timeout == 0 {
		return now + forever
	}
	return now + min(timeout, forever)
}

// Take is one command that waits for data. Its caller needs no stack between two steps.
type Take struct {
	// Reply and Err are the result of a command that has ended.
	Reply []byte
	Err   error
	// WakeAt is the time for the next step, unless the host is woken earlier.
	WakeAt time.Duration

	*fanout.Client
	taker        *Taker
	session      Session
	cmd          request.Command
	since, until time.Duration
	asked        questions
	visit        visit
	// askAt is the end of the rest after an attempt.
	askAt time.Duration
	// failAt is when a cluster-aware client learns of the current outage, or 0.
	failAt time.Duration
	// tryAt is the time for the next attempt while a key is moving, or 0.
	tryAt time.Duration
	// begun is set by the first step, and blocked while the session counts as blocked.
	begun, blocked bool
}

// Begin returns a command that waits for data at most for timeout; 0 means forever. The caller calls Step until the command has ended.
func (w *Taker) Begin(c *fanout.Client, s Session, args [][]byte, timeout time.Duration) *Take {
	t := &Take{Client: c, taker: w, session: s, cmd: c.Command(args), since: c.Now(), asked: questions{host: c.Host}}
	t.until = deadline(t.since, timeout)
	t.visit.plan(c, w.Consumers, args)
	return t
}

// Take executes a whole command for a caller that waits in its fanout.Host, and returns the reply.
func (w *Taker) Take(c *fanout.Client, s Session, args [][]byte, timeout time.Duration) ([]byte, error) {
	t := w.Begin(c, s, args, timeout)
	var interruption error
	for !t.Step(interruption) {
		interruption = c.Wait(t.WakeAt)
	}
	return t.Reply, t.Err
}

// Step goes on with the command until it has to wait for data, and reports whether it has ended. An interruption that is not nil ends the
// command with that error.
func (t *Take) Step(interruption error) (ended bool) {
	if t.Err = interruption; t.Err == nil {
		t.Reply, t.Err = t.run()
	}
	if errors.Is(t.Err, errWaits) {
		return false
	}
	t.setBlocked(false)
	t.asked.leave()
	return true
}

// setBlocked tells the session when the client begins to wait, and when it stops.
func (t *Take) setBlocked(blocked bool) {
	if t.blocked != blocked {
		t.blocked = blocked
		t.session.SetBlocked(blocked)
	}
}

// run returns the result of the command, or errWaits.
func (t *Take) run() ([]byte, error) {
	first := !t.begun
	t.begun = true
	if first {
		if err := t.pinIDs(); err != nil {
			return nil, err
		}
	}
	for tryFirst := first && t.taker.ServedAtOnce; ; tryFirst = false {
		if !tryFirst {
			if err := t.awaitData(); err != nil {
				return nil, err
			}
			t.setBlocked(false)
			t.tryAt = 0
		}
		tried := t.Now()
		reply, direct, err := t.takeData(tryFirst)
		reply, err = t.withAdded(reply, err)
		t.asked.leave()
		t.asked.missed = errors.Is(err, errNoLeader)
		switch {
		case t.asked.missed:
			t.askAt = t.Now() + rest
		case err != nil:
			return nil, err
		case !eval.IsNothing(reply):
			t.visit.done()
			t.taker.ServedAtOnce = direct && tried-t.since < soon+(t.Now()-tried)/2
			return reply, nil
		case !tryFirst && t.Now() >= t.until: // the leader has answered, so firstAnswer does not apply
			return nil, ErrTimeout
		}
	}
}

// PinIDs returns the arguments of a command that will begin later. In an XREAD, they have the IDs for which $ stands now.
func PinIDs(c *fanout.Client, s Session, args [][]byte) ([][]byte, error) {
	t := &Take{Client: c, session: s, cmd: c.Command(args)}
	err := t.pinIDs()
	return t.cmd.Args, err
}

// pinIDs replaces $ in an XREAD with the IDs for which it stands.
func (t *Take) pinIDs() error {
	if !stream.WantsLastIDs(t.cmd.Args) {
		return nil
	}
	read := t.Command(stream.LastIDs(t.cmd.Args))
	for {
		reply, err := t.attempt(read, false)
		if err == nil {
			t.cmd.Args = stream.WithIDs(t.cmd.Args, reply)
		}
		if !errors.Is(err, errNoLeader) {
			return err
		}
	}
}

// givesUp notes that a question or an attempt has found no leader, and reports whether the command ends with errOutage.
func (t *Take) givesUp() bool {
	if t.failAt == 0 {
		t.failAt = t.Now() + t.RequestTimeout
	}
	return t.Shard != nil && t.Now() >= t.failAt
}

// withAdded replaces the result of an XREAD if a leader has told of an entry that has gone since.
func (t *Take) withAdded(reply []byte, err error) ([]byte, error) {
	read := reply
	if err != nil {
		read = resp.AppendError(nil, err.Error())
	}
	for _, q := range t.asked.list {
		if q.told() && len(q.Replies) == 1 {
			if missed := stream.Missed(read, q.Replies[0], t.RESP3); missed != nil {
				return missed, nil
			}
		}
	}
	return reply, err
}

// takeData makes one attempt. A first attempt yields to clients that have waited longer; only a leader knows these, so it does not go to the
// coordinator. direct reports whether the reply is that of a single tablet.
func (t *Take) takeData(first bool) (reply []byte, direct bool, err error) {
	slots := t.Slots()
	if _, one := pipeline.TabletOf(slots, t.cmd); one && !pipeline.Moving(slots, &t.cmd) || !t.Rules().Coordinator {
		reply, err = t.attempt(t.cmd, first)
		t.asked.attempted(t.cmd)
		return reply, true, err
	}
	if some, ok := pipeline.FirstKeys(slots, t.cmd); ok {
		told := t.asked.toldOfFirst()
		reply, err = t.attempt(some, !told)
		if told { // the attempt does not end a promise that comes meanwhile
			t.asked.attempted(some)
		}
		if err != nil || !eval.IsNothing(reply) {
			return reply, true, err
		}
	}
	if first {
		return []byte(request.NoData), false, nil
	}
	reply, err = t.attempt(t.cmd, false)
	return reply, false, err
}

// attempt executes a command on the tablet of its keys, or at the coordinator. yields is that of the request.Request.
func (t *Take) attempt(cmd request.Command, yields bool) ([]byte, error) {
	r := fanout.AimOne(t.Host, func(slots *slot.Map) *request.Request {
		r := t.request(slots, cmd)
		if r != nil {
			r.Yields, r.GiveUp = yields && !r.Coordinated, pipeline.PopGiveUp
			t.session.BeforeAttempt(r)
		}
		return r
	})
	if r == nil {
		return nil, fanout.Refusal(pipeline.CrossSlot)
	}
	t.session.AfterAttempt(r)
	reply, err := fanout.Reply(r)
	var f *request.Failure
	switch timedOut := r.Deadline > 0 && t.Now() >= r.Deadline; {
	case !errors.As(err, &f), f != request.NoLeader && (!timedOut || f.Outcome.Uncertain() || t.Shard != nil):
		return reply, err
	case t.Gone():
		return nil, fanout.ErrGone
	case t.givesUp():
		return nil, errOutage
	}
	return nil, errNoLeader
}

// request returns the request for a command, or nil if its keys lie in several tablets and there is no coordinator.
func (t *Take) request(slots *slot.Map, cmd request.Command) *request.Request {
	switch tablet, one := pipeline.TabletOf(slots, cmd); {
	case one && !pipeline.Moving(slots, &cmd):
		return fanout.AboutKeys(slots, tablet, cmd.Spec.IsWrite(), cmd)
	case t.Rules().Coordinator:
		return fanout.Coordinated(slots, cmd)
	}
	return nil
}

// awaitData returns nil if the command will probably find data. If it has to wait, awaitData sets WakeAt and returns errWaits.
func (t *Take) awaitData() error {
	asked := &t.asked
	if err := t.session.Allow(t.cmd); err != nil {
		return err
	}
	now := t.Now()
	left, waited := min(askAgain, t.until-now), now-t.since
	answered, try := asked.count()
	wake, searching := now+max(left, firstAnswer-waited), asked.searching()
	if searching && left <= 0 {
		wake = now + lookAgain
	}
	if !searching && !try { // an attempt may need further tablets
		t.failAt = 0
	}
	switch {
	case try:
		return nil
	case asked.leaderless() && t.givesUp():
		return errOutage
	case now < t.askAt:
		wake = t.askAt
	case pipeline.Moving(t.Slots(), &t.cmd):
		asked.leave()
		if t.tryAt == 0 {
			t.tryAt = now + min(left, tryMoving)
		}
		if !asked.before || now >= t.tryAt {
			asked.before = true
			return nil
		}
		wake = t.tryAt
	case left <= 0 && !searching && (waited >= firstAnswer || answered > 0 && answered == len(asked.list) && t.visit.open.Load() == 0):
		return ErrTimeout
	case len(asked.list) == 0 || answered > 0 && (left > 0 || searching):
		if !asked.before { // the leader reports a key of another type only to a client that has not waited
			waited, asked.before = 0, true
		}
		if searching {
			left = searchFor
		}
		if !asked.ask(t.Command(t.cmd.Spec.Blocking.Condition(t.cmd.Args, max(left, 0)+time.Millisecond, waited))) {
			return nil // the command itself reports the error
		}
	}
	t.visit.sendIfDue()
	t.setBlocked(true) // only now, so that the questions precede the writes of a client that sees this one wait
	t.WakeAt = min(wake, (now + lookAgain).Truncate(lookTogether))
	return errWaits
}
