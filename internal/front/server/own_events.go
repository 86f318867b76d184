package server

import (
	"bytes"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Receive is Deliver for a message that belongs to another node. With the setting cluster-events own, a cluster-aware client gets no keyspace
// notification of another master, because it subscribes at that node, too.
func (s *Server) Receive(m *pubsub.Message) (clients int) {
	if !s.params.Load().ownEvents || m.Stamp != nil || !isKeyspaceEvent(m) {
		return s.Deliver(m)
	}
	clients = pushToPlain(s.topics.find(pubsub.Channel, m.Channel), m, []byte("message"), m.Channel, m.Payload)
	for _, p := range m.Patterns {
		clients += pushToPlain(s.topics.find(pubsub.Pattern, []byte(p)), m, []byte("pmessage"), []byte(p), m.Channel, m.Payload)
	}
	return clients
}

func isKeyspaceEvent(m *pubsub.Message) bool {
	switch string(m.Channel[:bytes.IndexByte(m.Channel, '@')+1]) {
	case "__keyspace@", "__keyevent@", "__subkeyspace@", "__subkeyevent@", "__subkeyspaceitem@", "__subkeyspaceevent@":
		return m.Kind == pubsub.Channel
	}
	return false
}

// pushToPlain sends a push to the subscribers of a topic that are not cluster-aware, and returns their number. t may be nil.
func pushToPlain(t *topic, m *pubsub.Message, words ...[]byte) (clients int) {
	if t == nil {
		return 0
	}
	text := resp.AppendCommand(nil, words...)
	text[0] = '>'
	message := newPush(text)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, sub := range t.subscriptions {
		if !sub.session.clusterAware && sub.gets(m) {
			sub.session.push(message)
			clients++
		}
	}
	return clients
}
