package ring

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// Phase is a token's relation to the ring.
type Phase uint8

const (
	Outsider Phase = iota // not in the ring and not joining: it never joined, or has left
	Joining               // joining, with retries until it succeeds
	Member                // in the ring
)

// String returns the name of the phase.
func (p Phase) String() string { return [...]string{"outside", "joining", "member"}[p] }

// op is the protocol step that a member is in, from sending a query to handling its result. During a step a member
// answers queries with Busy (Zave 2017, section III-B).
type op uint8

const (
	idle op = iota
	joining
	fromSuccessor
	fromPredecessor
	rectifying
)

const (
	// stabilizeGroups is the number of moments in an interval at which a node stabilizes its tokens. Neighbouring
	// tokens belong to different groups, or they would find each other busy. More groups would wake an idle node and
	// its neighbours more often.
	stabilizeGroups = 2
	// soonDivisor divides the interval: a token that has just learned of a change stabilizes again after
	// StabilizeEvery/soonDivisor.
	soonDivisor = 8
	// tokensPerFix is the number of stabilizing tokens for which a node refreshes one finger. A node with a single
	// token refreshes one finger each time, as in the paper.
	tokensPerFix = 8
)

// member is one token of this node, with the state of the papers' Chord node.
type member struct {
	id    ID
	index int
	phase Phase

	arc // the identifiers that it owns

	// predGone is set when the predecessor has announced that it leaves. The next Notify then replaces it without a
	// ping.
	predGone  bool
	pred      Token   // zero: unknown
	list      []Token // successors; immutable, because messages and callers share it
	epoch     uint64  // random number of this incarnation, drawn at the join
	succEpoch uint64  // the epoch of list[0] in its last answer
	predEpoch uint64  // the epoch of pred in its last Notify

	fingers    []Token // by falling exponent, from Bits-1 down to the last one beyond the successor; zero: unknown
	nextFix    int     // index in fingers of the next one to refresh
	finding    bool    // a lookup for the place to join is in flight
	due        time.Duration
	loneRounds int // number of successive rounds in which the list named no other live machine

	offered         Token // a possibly closer successor, with which the next stabilization begins; zero: none
	outOfSuccessors bool  // this stabilization has already run out of successors once

	op       op
	began    time.Duration // start of the present or last stabilization
	tries    int
	peer     Token // the token queried
	seq      uint64
	sent     time.Duration
	deadline time.Duration

	notifier      Token // rectifying: the candidate for predecessor; otherwise: waits for the end of the step
	notifierEpoch uint64
}

// outside resets m to a token that is not in the ring.
func (r *Ring) outside(m *member, phase Phase) {
	*m = member{id: m.id, index: m.index, phase: phase, due: r.now}
	r.table.invalidate()
}

// nextRound returns the time of the next stabilization of m's group.
func (r *Ring) nextRound(m *member) time.Duration {
	every := r.interval()
	offset := (r.skew + every/stabilizeGroups*time.Duration(m.index%stabilizeGroups)) % every
	rounds := (r.now-offset)/every + 1
	if r.now < offset {
		rounds = 0
	}
	return offset + rounds*every
}

// successor returns the first token of the successor list; a token alone in its ring is its own successor.
func (r *Ring) successor(m *member) Token {
	if len(m.list) == 0 {
		return r.token(m)
	}
	return m.list[0]
}

// ask starts or continues a step of m with a query to peer. The death of a machine takes all its tokens, so a node that
// was found dead during this stabilization is not queried again for its other tokens. Older findings do not count: the
// node may have restarted and rejoined.
func (r *Ring) ask(m *member, step op, peer Token) {
	m.op, m.peer, m.tries = step, peer, 0
	r.seq++
	m.seq = r.seq
	if r.foundDead(peer.Node, m.began) && step == fromSuccessor {
		r.died(m)
		return
	}
	r.transmit(m)
}

// transmit sends m's query, for the first time or again.
func (r *Ring) transmit(m *member) {
	timeout, _ := r.timeout(m.peer.Node)
	m.tries++
	m.sent, m.deadline = r.now, r.now+timeout
	msg := Message{Kind: Query, Seq: m.seq, Epoch: m.epoch, To: m.peer.ID, From: m.id, Joining: m.op == joining}
	if m.op == rectifying {
		msg.Kind = Ping
	}
	r.send(m.peer.Node, msg)
}

// unanswered handles the timeout of m's query.
func (r *Ring) unanswered(m *member) {
	if _, attempts := r.timeout(m.peer.Node); m.tries < attempts {
		r.transmit(m)
		return
	}
	if m.peer.Node != r.self {
		r.declareDead(m.peer)
	}
	r.died(m)
}

// died continues m's step after the queried token turned out to be no live member.
func (r *Ring) died(m *member) {
	switch m.op {
	case joining:
		r.joinFailed(m, ErrDeadline)
	case fromSuccessor:
		r.successorDied(m)
	case fromPredecessor:
		if m.peer == m.offered {
			m.offered = Token{}
		}
		r.finishStabilize(m)
	case rectifying:
		r.predecessorDied(m)
	}
}

// onQuery answers a Query or a Ping.
func (r *Ring) onQuery(from ident.NodeID, msg *Message) {
	answer := Message{Kind: Gone, Seq: msg.Seq, To: msg.From, From: msg.To}
	m := r.member(msg.To)
	switch {
	case m == nil || m.phase != Member:
	case msg.Kind == Ping:
		answer.Kind = Pong // at once, even during a step: it reveals no state
	case m.op != idle:
		answer.Kind = Busy
	default:
		answer.Kind, answer.Epoch, answer.Pred, answer.List = State, m.epoch, m.pred, m.list
		if m.predGone {
			answer.Pred = Token{} // the predecessor is leaving, so m's own predecessor need not query it
		}
		answer.Ceded, answer.Floor = m.cededTo(Token{ID: msg.From, Node: from}, msg.Epoch)
		if msg.Joining && r.successor(m) == (Token{ID: msg.From, Node: from}) {
			m.due = r.now // our successor has lost its state and is rejoining: stabilize to detect that
		}
	}
	r.send(from, answer)
}

// onAnswer handles the answer to m's outstanding query; it ignores others.
func (r *Ring) onAnswer(from ident.NodeID, msg *Message) {
	if r.probed(from, msg) {
		return
	}
	m := r.member(msg.To)
	if m == nil || m.op == idle || m.seq != msg.Seq || m.peer != (Token{ID: msg.From, Node: from}) {
		return
	}
	if from != r.self && m.tries == 1 {
		r.health.measured(from, r.now-m.sent)
	}
	switch msg.Kind {
	case Gone:
		r.died(m)
	case Busy:
		if m.op == fromPredecessor {
			m.offer(m.peer)
		}
		r.busy(m)
	case Pong:
		if m.op == rectifying {
			r.endStep(m)
		}
	case State:
		if !inOrder(m.peer.ID, msg.List) {
			r.emit(Event{Kind: AlarmDisorder, Token: r.token(m), Peer: m.peer})
			m.offered = Token{} // or it would keep m from asking and notifying its successor
			r.busy(m)
			return
		}
		switch m.op {
		case joining:
			r.joined(m, msg)
		case fromSuccessor:
			r.stabilizeFromSuccessor(m, msg)
		case fromPredecessor:
			r.stabilizeFromPredecessor(m, msg)
		}
	}
}

// busy abandons m's step, so that tokens cannot deadlock, and retries after a random pause.
func (r *Ring) busy(m *member) {
	switch m.op {
	case joining:
		r.joinFailed(m, nil)
		return
	case fromPredecessor:
		r.finishStabilize(m)
	default:
		r.endStep(m)
	}
	m.due = r.now + r.random(r.cfg.Backoff)
}

// endStep makes m idle and handles a Notify that waited for the end of the step.
func (r *Ring) endStep(m *member) {
	step := m.op
	m.op, m.peer = idle, Token{}
	n, epoch := m.notifier, m.notifierEpoch
	m.notifier, m.notifierEpoch = Token{}, 0
	if step != rectifying && !n.IsZero() && m.phase == Member {
		r.rectify(m, n, epoch)
	}
}

// inOrder reports whether the successor list of the token at id is in ring order and stays within one turn. These are
// the parts of the invariant that can be checked locally (NoDuplicates and OrderedSuccessorLists).
func inOrder(id ID, list []Token) bool {
	prev := id
	for _, t := range list {
		if t.ID == id || !Between(prev, t.ID, id) {
			return false
		}
		prev = t.ID
	}
	return true
}

// setList sets m's successor list to head followed by a prefix of rest. The list ends once it has r tokens on enough
// other nodes, or where it would pass m itself.
//
// Departs from the paper, in which a list has exactly r entries. Here a machine holds many tokens and fails as a whole,
// so the list continues until it reaches enough machines. This is safe: a prefix of a list that skips no principal
// skips none either. If there is only one other machine, the list must also reach a token of this one, because only
// those remain when the other machine fails.
func (r *Ring) setList(m *member, head Token, rest []Token) {
	want := max(r.others(r.cfg.DistinctNodes), r.distinct(head, rest))
	list := append(r.scratch[:0], head)
	distinct, own := r.countNew(list, 0), head.Node == r.self
	for _, t := range rest {
		if len(list) >= r.cfg.MaxSuccessors || len(list) >= r.cfg.Successors && distinct >= want && (own || want != 1) {
			break
		}
		if t.ID == m.id || !Between(list[len(list)-1].ID, t.ID, m.id) {
			break
		}
		list = append(list, t)
		distinct += r.countNew(list, len(list)-1)
		own = own || t.Node == r.self
	}
	r.scratch = list
	if distinct > 0 || want == 0 {
		m.loneRounds = 0
	} else {
		m.loneRounds++
		if m.loneRounds == r.cfg.MaxSuccessors && r.knowsOthers() {
			r.emit(Event{Kind: AlarmOneMachine, Token: r.token(m)}) // this many rounds repair any list that can be repaired
		}
	}
	if slices.Equal(list, m.list) {
		return
	}
	if len(m.list) == 0 || m.list[0] != head {
		r.emit(Event{Kind: SuccessorChanged, Token: r.token(m), Peer: head})
	}
	m.list = slices.Clone(list)
	r.endRest()
	r.table.invalidate()
	r.nudge(m, m.pred)
}

// knowsOthers reports whether the successor list of any token of this node names another live machine. Fingers do not
// count, because they may still point to dead machines.
func (r *Ring) knowsOthers() bool {
	for _, m := range r.members {
		for i := range m.list {
			if r.countNew(m.list, i) > 0 {
				return true
			}
		}
	}
	return false
}

// distinct returns the number of other live nodes that hold the given tokens, up to DistinctNodes. A joining token
// knows no other nodes than the ones in these lists.
func (r *Ring) distinct(head Token, rest []Token) int {
	all := append(append(r.scratch[:0], head), rest...)
	r.scratch = all
	n := 0
	for i := 0; i < len(all) && n < r.cfg.DistinctNodes; i++ {
		n += r.countNew(all, i)
	}
	return n
}

// countNew returns 1 if list[i] is the first token of its node in the list and that node is another one that is
// believed to be alive, and otherwise 0.
func (r *Ring) countNew(list []Token, i int) int {
	node := list[i].Node
	if node == r.self || !r.health.lives(node) {
		return 0
	}
	for _, t := range list[:i] {
		if t.Node == node {
			return 0
		}
	}
	return 1
}
