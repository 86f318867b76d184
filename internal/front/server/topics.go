package server

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
)

// topicShards is the number of locks that the topics share.
const topicShards = 64

// topics are the channels, patterns and shard channels to which clients of this node have subscribed.
type topics struct {
	seed      maphash.Seed
	shards    [topicShards]topicShard
	withheld  atomic.Uint64 // see Server.Withheld
	listeners eventListeners
}

type topicShard struct {
	mu     sync.RWMutex
	topics [pubsub.Kinds]map[string]*topic // guarded by mu
}

// topic is a channel, a pattern or a shard channel with its subscribers. Its messages reach all of them in the same
// order, and none after its subscription has ended.
type topic struct {
	pubsub.Topic
	clients int // guarded by topicShard.mu: subscriptions, including those that are about to begin or end

	mu            sync.Mutex
	subscriptions []*subscription // guarded by mu
	idle          []*session      // guarded by mu: for Server.push
}

// subscription connects a session with a topic.
type subscription struct {
	topic    *topic
	session  *session
	since    time.Time
	listener uint64 // see eventListeners.add
	at       int    // guarded by topic.mu: index in topic.subscriptions
}

// gets reports whether the subscription is old enough for a message. That is in doubt only if the message is delayed or repeated.
func (s *subscription) gets(m *pubsub.Message) bool {
	if m.Age > 0 && time.Since(s.since) < m.Age {
		return false
	}
	return m.Stamp == nil || !m.Stamp.Again || m.Stamp.Reaches(s.since, time.Now())
}

func newTopics() *topics { return &topics{seed: maphash.MakeSeed()} }

func (t *topics) shard(name string) *topicShard {
	return &t.shards[maphash.String(t.seed, name)%topicShards]
}

func (t *topics) shardOf(name []byte) *topicShard {
	return &t.shards[maphash.Bytes(t.seed, name)%topicShards]
}

// subscribe adds a subscription of a session.
func (t *topics) subscribe(c *session, to pubsub.Topic) *subscription {
	s := t.shard(to.Name)
	s.mu.Lock()
	of := s.topics[to.Kind]
	if of == nil {
		of = map[string]*topic{}
		s.topics[to.Kind] = of
	}
	x := of[to.Name]
	if x == nil {
		x = &topic{Topic: to}
		of[to.Name] = x
	}
	x.clients++
	s.mu.Unlock()

	sub := &subscription{topic: x, session: c, since: time.Now(), listener: t.listeners.add(c, to.Name)}
	x.mu.Lock()
	defer x.mu.Unlock()
	sub.at = len(x.subscriptions)
	x.subscriptions = append(x.subscriptions, sub)
	return sub
}

// unsubscribe ends a subscription. No message of the topic is pushed to the session afterwards.
func (t *topics) unsubscribe(sub *subscription) {
	t.listeners.remove(sub.listener)
	x := sub.topic
	x.mu.Lock()
	last := len(x.subscriptions) - 1
	moved := x.subscriptions[last]
	moved.at, x.subscriptions[sub.at] = sub.at, moved
	x.subscriptions[last] = nil
	x.subscriptions = x.subscriptions[:last]
	x.mu.Unlock()

	s := t.shard(x.Name)
	s.mu.Lock()
	defer s.mu.Unlock()
	x.clients--
	if x.clients == 0 {
		delete(s.topics[x.Kind], x.Name)
	}
}

// find returns a topic with subscribers, or nil.
func (t *topics) find(k pubsub.Kind, name []byte) *topic {
	s := t.shardOf(name)
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.topics[k][string(name)]
}

// count returns the number of subscriptions to a topic.
func (t *topics) count(k pubsub.Kind, name []byte) int {
	s := t.shardOf(name)
	s.mu.RLock()
	defer s.mu.RUnlock()
	if x := s.topics[k][string(name)]; x != nil {
		return x.clients
	}
	return 0
}

// names calls fn with the names of all topics of one kind, in any order, until fn returns false. It holds no lock
// meanwhile.
func (t *topics) names(k pubsub.Kind, fn func(name string) bool) {
	var some []string
	for i := range t.shards {
		s := &t.shards[i]
		some = some[:0]
		s.mu.RLock()
		for name := range s.topics[k] {
			some = append(some, name)
		}
		s.mu.RUnlock()
		for _, name := range some {
			if !fn(name) {
				return
			}
		}
	}
}

// len returns the number of topics of one kind.
func (t *topics) len(k pubsub.Kind) (n int) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.RLock()
		n += len(s.topics[k])
		s.mu.RUnlock()
	}
	return n
}
