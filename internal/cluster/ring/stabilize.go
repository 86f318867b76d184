package ring

import (
	"github.com/quorddb/quord/internal/base/ident"
)

// stabilize starts the step in which a member detects new and dead successors (Zave 2017, section III).
func (r *Ring) stabilize(m *member) {
	m.began, m.due, m.outOfSuccessors = r.now, r.nextRound(m), false
	if len(m.list) == 0 { // alone: m is its own successor and need not be queried
		if Between(m.id, m.pred.ID, m.id) && !m.pred.IsZero() {
			r.ask(m, fromPredecessor, m.pred)
		} else {
			r.askOffered(m)
		}
		return
	}
	if !r.askOffered(m) {
		r.ask(m, fromSuccessor, m.list[0])
	}
}

// offer notes a token that may lie between m and its successor, unless a closer one is noted.
//
// Departs from the paper, in which each step begins with the successor. Then a token needs two answers in a row that are not Busy to
// get one place closer. That is rare between far nodes whose tokens all search at once.
func (m *member) offer(t Token) {
	if m.offered.IsZero() || Between(m.id, t.ID, m.offered.ID) {
		m.offered = t
	}
}

// stabilizeFromSuccessor handles the successor's state. Its list, shifted by one, becomes m's. If the successor's
// predecessor lies in between, m queries that one next.
func (r *Ring) stabilizeFromSuccessor(m *member, state *Message) {
	s := m.peer
	r.setList(m, s, state.List)
	m.succEpoch = state.Epoch
	r.confirm(m, state)
	if q := state.Pred; !q.IsZero() && q.ID != m.id && Between(m.id, q.ID, s.ID) {
		r.ask(m, fromPredecessor, q)
		return
	}
	if r.askOffered(m) {
		return
	}
	if state.Ceded && state.Pred == r.token(m) {
		r.endStabilize(m) // the successor already knows this incarnation of m
		return
	}
	r.finishStabilize(m)
}

// stabilizeFromPredecessor handles the state of the successor's predecessor, which has answered and lies between m and
// its successor. The successor cannot have changed meanwhile, because m was in a step.
func (r *Ring) stabilizeFromPredecessor(m *member, state *Message) {
	if m.peer == m.offered {
		m.offered = Token{}
	}
	r.setList(m, m.peer, state.List)
	m.succEpoch = state.Epoch
	m.due = min(m.due, r.now+r.cfg.StabilizeEvery/soonDivisor) // report the change along the ring soon
	if q := state.Pred; !q.IsZero() && q.ID != m.id && Between(m.id, q.ID, m.peer.ID) {
		m.offer(q)
	}
	r.finishStabilize(m)
}

// nudge tells m's present or former predecessor that m's list or predecessor has changed, so that it stabilizes sooner.
// It has no other effect. A chain of nudges ends at the first list that does not reach the change.
func (r *Ring) nudge(m *member, pred Token) {
	if r.cfg.Nudge < r.cfg.StabilizeEvery && !pred.IsZero() && pred.ID != m.id {
		r.send(pred.Node, Message{Kind: Nudge, To: pred.ID, From: m.id})
	}
}

// onNudge handles the report that the successor's list or predecessor has changed.
func (r *Ring) onNudge(from ident.NodeID, msg *Message) {
	m := r.member(msg.To)
	if m != nil && m.phase == Member && len(m.list) > 0 && m.list[0] == (Token{ID: msg.From, Node: from}) {
		m.due = min(m.due, r.now+r.cfg.Nudge)
	}
}

// successorDied drops the head of the list and queries the next successor.
//
// Departs from the paper, in which an artificial entry keeps the list at its length to simplify the model. Here the
// list stays shorter until the next successor answers, which happens in the same step.
func (r *Ring) successorDied(m *member) {
	r.emit(Event{Kind: SuccessorLost, Token: r.token(m), Peer: m.peer})
	m.list = m.list[1:]
	m.succEpoch = 0
	r.table.invalidate()
	if len(m.list) == 0 {
		r.isolated(m)
		return
	}
	r.ask(m, fromSuccessor, m.list[0])
}

// isolated handles the simultaneous death of all successors, which the paper's operating assumption excludes. The token
// stays a member, or the tokens before it would lose their successors in turn. It continues with the following tokens
// that this node knows, and stabilization then finds the closest of them. If they are dead too, the token leaves the
// ring and rejoins when a contact answers.
func (r *Ring) isolated(m *member) {
	if !m.outOfSuccessors {
		m.outOfSuccessors = true
		r.emit(Event{Kind: AlarmIsolated, Token: r.token(m)})
		m.list = r.following(m)
		if len(m.list) > 0 {
			r.ask(m, fromSuccessor, m.list[0])
			return
		}
	}
	if len(r.contacts) == 0 {
		r.contacts = append(r.contacts, r.table.nodes...)
	}
	r.outside(m, Joining)
	m.due = r.now + r.random(r.cfg.Backoff)
}

// following returns the tokens after m that this node knows and believes to be alive, in ring order. Each must answer
// before it is adopted.
func (r *Ring) following(m *member) []Token {
	t := r.routes()
	start, _ := Search(t.tokens, m.id)
	var list []Token
	for i := range t.tokens {
		tok := t.tokens[(start+i)%len(t.tokens)]
		if tok.ID != m.id && r.health.lives(tok.Node) && len(list) < r.cfg.MaxSuccessors {
			list = append(list, tok)
		}
	}
	return list
}

// finishStabilize ends the step and notifies the successor of m, whatever the step's outcome.
//
// Departs from the paper: m does not notify a successor whose answer shows that it already knows m. The Notify would
// have no effect, and an idle ring sends fewer messages. Nor does m notify while a closer token is offered: that would only keep the
// successor busy with a ping.
func (r *Ring) finishStabilize(m *member) {
	if len(m.list) > 0 && m.offered.IsZero() {
		r.send(m.list[0].Node, Message{Kind: Notify, To: m.list[0].ID, From: m.id, Epoch: m.epoch})
	}
	r.endStabilize(m)
}

func (r *Ring) endStabilize(m *member) {
	if !m.confirmed {
		m.due = min(m.due, r.now+r.cfg.StabilizeEvery/soonDivisor)
	}
	r.endStep(m)
}

// onNotify handles a token that believes to be the predecessor of one of ours.
func (r *Ring) onNotify(from ident.NodeID, msg *Message) {
	m := r.member(msg.To)
	n := Token{ID: msg.From, Node: from}
	if m == nil || m.phase != Member || n.ID == m.id {
		return
	}
	if m.op == idle {
		r.rectify(m, n, msg.Epoch)
		return
	}
	// Only the closest notifier waits for the end of the step; others notify again at their next stabilization.
	if m.op != rectifying && (m.notifier.IsZero() || Between(m.notifier.ID, n.ID, m.id)) {
		m.notifier, m.notifierEpoch = n, msg.Epoch
	}
}

// rectify makes n the predecessor of m if n is closer than the present predecessor, or if that one is dead.
func (r *Ring) rectify(m *member, n Token, epoch uint64) {
	switch {
	case n == m.pred && (epoch == m.predEpoch || m.predEpoch == 0) && !m.predGone:
		m.predEpoch = epoch
		if m.ceded.to == n {
			m.ceded.epoch = epoch
		}
	case m.pred.IsZero() || m.predGone || n.ID == m.pred.ID || Between(m.pred.ID, n.ID, m.id):
		r.setPredecessor(m, n, epoch)
	default:
		m.notifier, m.notifierEpoch = n, epoch
		r.ask(m, rectifying, m.pred)
	}
}

// predecessorDied ends a rectify step whose ping was not answered.
func (r *Ring) predecessorDied(m *member) {
	r.setPredecessor(m, m.notifier, m.notifierEpoch)
	r.endStep(m)
}

func (r *Ring) setPredecessor(m *member, n Token, epoch uint64) {
	if m.pred.IsZero() || m.pred.ID != n.ID && !Between(m.pred.ID, n.ID, m.id) {
		m.settleAt = 0 // the old one is dead, and tokens between the new one and it may not have detected that yet
	}
	old := m.pred
	m.pred, m.predEpoch, m.predGone = n, epoch, false
	r.endRest()
	r.cede(m)
	r.table.invalidate()
	r.emit(Event{Kind: PredecessorChange, Token: r.token(m), Peer: n})
	if Between(old.ID, n.ID, m.id) {
		r.nudge(m, old) // n is now closer to it than m
	}
}
