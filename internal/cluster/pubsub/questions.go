package pubsub

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// questionTimeout is how long a Question waits for its answers.
const questionTimeout = 10 * time.Second

// Question is a question to all other nodes, such as the number of subscribers of a channel.
type Question struct {
	Text []byte
	// To is the only node to ask, unless it is zero.
	To ident.NodeID
	// Within is how long the question waits for its answers; 0 means questionTimeout.
	Within time.Duration
	// Owner is notified when all nodes have answered, except for those that are late or do not answer in time.
	Owner Waiter
	// Answers are the answers, in any order, and From their nodes.
	Answers [][]byte
	From    []ident.NodeID

	at    time.Duration
	nodes []ident.NodeID // that have not answered
}

// Asked is the question of another node.
type Asked struct {
	From   ident.NodeID
	Text   []byte
	ticket uint64
}

// Ask sends a question to all other nodes. It returns false if there are none; then the owner is not notified.
func (h *Hub) Ask(q *Question) (sent bool) {
	h.ticket++
	q.at = h.now
	for _, p := range h.peers {
		if p.connected && !p.late && (q.To.IsZero() || q.To == p.id) {
			h.frame(p.id)
			h.out = appendTicket(h.out, kindQuestion, h.ticket, q.Text)
			q.nodes = append(q.nodes, p.id)
		}
	}
	if len(q.nodes) == 0 {
		return false
	}
	h.questions[h.ticket] = q
	return true
}

// Answer answers the question of another node.
func (h *Hub) Answer(a Asked, text []byte) {
	h.frame(a.From)
	h.out = appendTicket(h.out, kindAnswer, a.ticket, text)
}

func (h *Hub) handleAnswer(from ident.NodeID, f *answer) {
	if q := h.questions[f.ticket]; q != nil && slices.Contains(q.nodes, from) {
		q.Answers, q.From = append(q.Answers, f.text), append(q.From, from)
		h.endAnswer(f.ticket, from)
	}
}

// endAnswer ends the wait for the answer of one node.
func (h *Hub) endAnswer(ticket uint64, from ident.NodeID) {
	q := h.questions[ticket]
	q.nodes = slices.DeleteFunc(q.nodes, func(id ident.NodeID) bool { return id == from })
	if len(q.nodes) == 0 {
		delete(h.questions, ticket)
		h.notify(q.Owner)
	}
}

// giveUpQuestions ends the waits for the answers of a node.
func (h *Hub) giveUpQuestions(id ident.NodeID) {
	for _, ticket := range slices.Sorted(maps.Keys(h.questions)) {
		h.endAnswer(ticket, id)
	}
}

// tickQuestions ends questions that have not been answered in time. It returns true if others remain.
func (h *Hub) tickQuestions() bool {
	for _, ticket := range slices.Sorted(maps.Keys(h.questions)) {
		if q := h.questions[ticket]; h.now-q.at >= cmp.Or(q.Within, questionTimeout) {
			delete(h.questions, ticket)
			h.notify(q.Owner)
		}
	}
	return len(h.questions) > 0
}
