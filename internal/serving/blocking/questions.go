package blocking

import (
	"bytes"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// questions are the conditions of one command that waits for data: one for each tablet with a source key.
type questions struct {
	host   fanout.Host
	list   []*question
	before bool // the command has asked before
	missed bool // its latest attempt has found no leader, and it has not asked since
}

// question is a condition on its way to the leader of a tablet. The session may stop waiting for the answer.
type question struct {
	request.Request
	host fanout.Host
	// again is set if the question or the attempt before it has found no leader.
	again bool
	// left is set when the session has stopped waiting.
	answered, left, declined atomic.Bool
}

// ask asks the leaders whether a command will find data, except those that have yet to answer. They answer when it will, or after
// a while. It returns false if the keys lie in several tablets, and there is no coordinator.
func (qs *questions) ask(condition request.Command) bool {
	for i := range condition.Args {
		condition.Args[i] = bytes.Clone(condition.Args[i]) // the leader may still look at them when the session has moved on
	}
	slots := qs.host.Slots()
	parts := pipeline.Questions(slots, condition)
	if len(parts) > 1 && !qs.host.Rules().Coordinator {
		return false
	}
	outdated := func(q *question) bool {
		return q.TabletEnd != slots.Range(q.Tablet).End || q.Layout != slots.Layout().Number()
	}
	again := qs.missed
	qs.missed = false
	if len(parts) != len(qs.list) || slices.ContainsFunc(qs.list, outdated) {
		qs.leave()
		qs.list = make([]*question, len(parts))
	}
	var submit []*request.Request
	for i, part := range parts {
		old := qs.list[i]
		if old != nil && (!old.answered.Load() || old.holds()) {
			continue
		}
		if len(parts) > 1 {
			part.Condition.Args = eval.WithTicket(part.Condition.Args, newTicket(qs.host))
		}
		q := &question{Request: *fanout.AboutKeys(slots, part.Tablet, false, part.Condition), host: qs.host, again: again || old != nil && old.leaderless()}
		q.Owner, q.GiveUp, qs.list[i], submit = q, searchFor, q, append(submit, &q.Request)
	}
	qs.host.Submit(submit)
	return true
}

// newTicket returns a name by which a question can be withdrawn.
func newTicket(h fanout.Host) string {
	return strconv.FormatUint(h.Random(), 36) + strconv.FormatUint(h.Random(), 36)
}

// count returns the number of questions that are answered, and whether the command should be tried.
func (qs *questions) count() (answered int, try bool) {
	for _, q := range qs.list {
		if q.answered.Load() {
			answered, try = answered+1, try || q.holds()
		}
	}
	return answered, try
}

// leaderless reports whether a question has found no leader.
func (qs *questions) leaderless() bool { return slices.ContainsFunc(qs.list, (*question).leaderless) }

// searching reports whether a tablet has had no leader, and none has answered since.
func (qs *questions) searching() bool {
	return qs.missed || slices.ContainsFunc(qs.list, func(q *question) bool { return q.again && !q.answered.Load() || q.leaderless() })
}

// toldOfFirst reports whether the leader of the first key has told of data.
func (qs *questions) toldOfFirst() bool { return len(qs.list) > 0 && qs.list[0].told() }

// attempted records an attempt in the tablet of the first key. If it had all keys of the question, the leader has ended its promise.
func (qs *questions) attempted(cmd request.Command) {
	if !qs.toldOfFirst() {
		return
	}
	q, condition := qs.list[0], cmd.Spec.Blocking.Condition(cmd.Args, 0, 0)
	if slices.EqualFunc(q.Commands[0].Args[eval.ConditionStart:], condition[eval.ConditionStart:], bytes.Equal) {
		q.declined.Store(true)
	}
}

// leave withdraws the open questions, and declines the promises of the others.
func (qs *questions) leave() {
	for _, q := range qs.list {
		q.left.Store(true)
		if args := q.Commands[0].Args; q.answered.Load() {
			q.decline()
		} else if eval.Ticket(args) != "" {
			q.send(eval.Withdraw(args))
		}
	}
	qs.list = nil
}

// Ended implements request.Owner.
func (q *question) Ended(*request.Request) {
	q.answered.Store(true)
	if q.left.Load() {
		q.decline()
	} else {
		q.host.Wake()
	}
}

// holds reports whether the command should be tried, once the question is answered. A failure other than the lack of a leader also
// means that: the command reports it, if it persists.
func (q *question) holds() bool {
	return !q.leaderless() && (q.Failure != nil || len(q.Replies) != 1 || string(q.Replies[0]) != ":0\r\n")
}

func (q *question) leaderless() bool { return q.answered.Load() && q.Failure == request.NoLeader }

// told reports whether the leader has told of data.
func (q *question) told() bool { return q.answered.Load() && q.Failure == nil && q.holds() }

// decline passes an element on to the next client, if the leader has told the session of one.
func (q *question) decline() {
	if q.told() && !q.declined.Swap(true) {
		q.send(eval.Decline(q.Commands[0].Args))
	}
}

// send sends other arguments to the leader of the question, and does not wait for the answer.
func (q *question) send(args [][]byte) {
	cmd := q.Commands[0]
	cmd.Args = args
	next := &request.Request{Tablet: q.Tablet, TabletEnd: q.TabletEnd, Layout: q.Layout, Commands: []request.Command{cmd}}
	next.Owner, next.GiveUp = unheard{}, searchFor // a new leader knows nothing of the question
	q.host.Submit([]*request.Request{next})
}

// unheard is the request.Owner of a request whose end does not matter.
type unheard struct{}

// Ended implements request.Owner.
func (unheard) Ended(*request.Request) {}
