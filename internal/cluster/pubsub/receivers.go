package pubsub

import (
	"slices"
)

// HasSubscribers reports whether a client of this node or of a connected one has a subscription.
func (h *Hub) HasSubscribers() bool {
	return len(h.own.channels.list)+len(h.patterns.nodes) > 0 || slices.ContainsFunc(h.peers, func(p *peer) bool { return len(p.channels) > 0 })
}

// Receivers returns the number of subscriptions on this node that a message would reach, plus one for each other node with such
// subscriptions. It subtracts its work from budget, about in compared bytes, and leaves out the patterns for which that does not suffice.
func (h *Hub) Receivers(kind Kind, channel []byte, matches func(pattern, channel []byte) bool, budget *int) int {
	m := Message{Kind: kind, Channel: channel}
	hash := m.hash()
	n := h.own.clients(hash)
	*budget -= len(channel) + len(h.peers)
	for length := 0; kind == Channel && length <= min(maxPrefix, len(channel)); length++ {
		if h.patterns.lengths[length] == 0 {
			continue
		}
		for _, t := range h.patterns.byPrefix[string(channel[:length])] {
			work := (len(t)-length+1)*(len(channel)+1) + len(h.peers)
			if work > *budget {
				break
			}
			*budget -= work
			if matches([]byte(t), channel) {
				m.Patterns = append(m.Patterns, t)
				n += int(h.own.patterns.entries[t].clients)
			}
		}
	}
	for _, p := range h.peers {
		if p.has(hash, m.Patterns) || !p.greeted && p.has(kind.oldHash(hash), nil) {
			n++
		}
	}
	return n
}
