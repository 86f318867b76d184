package server

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// subscriptionBytes is the approximate memory of a subscription, without its name.
	subscriptionBytes = 256
	// freeSubscriptions is the memory for subscriptions that a client gets even if others have used up Config.MaxSubscribed.
	freeSubscriptions = 2 << 10
)

// topicKind is a kind of topics, with the words of its replies.
type topicKind struct {
	pubsub.Kind
	noun, subscribed, unsubscribed string
}

var (
	channels      = topicKind{pubsub.Channel, "channel", "subscribe", "unsubscribe"}
	patterns      = topicKind{pubsub.Pattern, "pattern", "psubscribe", "punsubscribe"}
	shardChannels = topicKind{pubsub.Shard, "channel", "ssubscribe", "sunsubscribe"}
)

// subscriptions are those of one session. They belong to its goroutine, except for the counts.
type subscriptions struct {
	of     [pubsub.Kinds]map[string]*subscription
	total  int
	bytes  int64                      // memory, a part of Server.subscribed
	counts [pubsub.Kinds]atomic.Int64 // for CLIENT LIST
}

// shown returns the number of subscriptions in a confirmation: those to channels and patterns count together.
func (s *subscriptions) shown(k pubsub.Kind) int64 {
	if k == pubsub.Shard {
		return s.counts[k].Load()
	}
	return s.counts[pubsub.Channel].Load() + s.counts[pubsub.Pattern].Load()
}

// isSubscriber reports whether the client has a subscription. Any goroutine may call it.
func (c *session) isSubscriber() bool {
	return c.subscriptions.shown(pubsub.Channel)+c.subscriptions.shown(pubsub.Shard) > 0
}

// subscribe returns the handler of SUBSCRIBE, PSUBSCRIBE or SSUBSCRIBE. It replies when the other nodes know the
// subscriptions, so that a message that is published afterwards reaches the client.
func subscribe(k topicKind) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		topics, problem := c.newTopics(k, args[1:])
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		if err := c.srv.backend.Subscribe(topics); err != nil {
			c.resize(topics, -1)
			return resp.AppendError(out, "ERR "+err.Error())
		}
		c.beginWriting()
		out = roomForConfirmations(out, k.subscribed, args[1:])
		for _, name := range args[1:] {
			if len(topics) > 0 && topics[0].Name == string(name) { // otherwise the client has it already
				c.add(c.srv.topics.subscribe(c, topics[0]))
				if !c.rights.allowsTopic(topics[0]) { // the user has changed meanwhile, and AdoptUsers may have missed the topic
					c.kill()
				}
				topics = topics[1:]
			}
			out = appendConfirmation(out, k.subscribed, name, c.subscriptions.shown(k.Kind))
		}
		return out
	}
}

// newTopics returns the topics to which the client has not subscribed yet, in order, and reserves memory for them.
func (c *session) newTopics(k topicKind, names [][]byte) (topics []pubsub.Topic, problem string) {
	limit := c.srv.cfg.MaxKey
	if k.Kind == pubsub.Pattern {
		limit = eval.MaxPattern
	}
	seen, size := map[string]bool{}, int64(0)
	for _, name := range names {
		if len(name) > limit {
			return nil, fmt.Sprintf("ERR a %s of %d bytes is over the limit of %d bytes", k.noun, len(name), limit)
		}
		// Topics beyond the memory of all clients are refused below, so the list need not have them.
		if size <= max(c.srv.cfg.MaxSubscribed, freeSubscriptions) && c.subscriptions.of[k.Kind][string(name)] == nil && !seen[string(name)] {
			size += int64(subscriptionBytes + len(name))
			t := pubsub.Topic{Kind: k.Kind, Name: string(name)}
			seen[t.Name] = true
			topics = append(topics, t)
		}
	}
	if mine, all := c.resize(topics, 1); len(topics) > 0 && mine > freeSubscriptions && all > c.srv.cfg.MaxSubscribed {
		c.resize(topics, -1)
		return nil, fmt.Sprintf("OOM no memory for these subscriptions: those of all clients would take at least %d bytes, and this node has %d for them, "+
			"a sixteenth of --memory", all, c.srv.cfg.MaxSubscribed)
	}
	return topics, ""
}

// resize counts the memory of subscriptions, which begin (sign 1) or end (sign -1). It returns the memory for all
// subscriptions of the client, and of all clients.
func (c *session) resize(topics []pubsub.Topic, sign int64) (mine, all int64) {
	var size int64
	for _, t := range topics {
		size += int64(subscriptionBytes + len(t.Name))
	}
	c.subscriptions.bytes += sign * size
	return c.subscriptions.bytes, c.srv.subscribed.Add(sign * size)
}

func (c *session) add(sub *subscription) {
	s, t := &c.subscriptions, sub.topic
	if s.of[t.Kind] == nil {
		s.of[t.Kind] = map[string]*subscription{}
	}
	s.of[t.Kind][t.Name] = sub
	s.counts[t.Kind].Add(1)
	if s.total == 0 {
		c.srv.subscribers.Add(1)
	}
	s.total++
}

// unsubscribe returns the handler of UNSUBSCRIBE, PUNSUBSCRIBE or SUNSUBSCRIBE. Without arguments, they end all
// subscriptions of their kind.
func unsubscribe(k topicKind) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		names := args[1:]
		if len(names) == 0 {
			for name := range c.subscriptions.of[k.Kind] {
				names = append(names, []byte(name))
			}
		}
		var ended []pubsub.Topic
		out = roomForConfirmations(out, k.unsubscribed, names)
		for _, name := range names {
			if sub := c.subscriptions.of[k.Kind][string(name)]; sub != nil {
				ended = append(ended, c.remove(sub))
			}
			out = appendConfirmation(out, k.unsubscribed, name, c.subscriptions.shown(k.Kind))
		}
		if len(names) == 0 {
			out = appendConfirmation(out, k.unsubscribed, nil, c.subscriptions.shown(k.Kind))
		}
		c.forget(ended)
		c.beginWriting() // sends the messages from before
		return out
	}
}

// remove ends a subscription. The caller passes the topic to forget.
func (c *session) remove(sub *subscription) pubsub.Topic {
	s, t := &c.subscriptions, sub.topic.Topic
	c.srv.topics.unsubscribe(sub)
	delete(s.of[t.Kind], t.Name)
	s.counts[t.Kind].Add(-1)
	s.total--
	if s.total == 0 {
		c.srv.subscribers.Add(-1)
	}
	return t
}

// forget tells the other nodes that subscriptions have ended.
func (c *session) forget(ended []pubsub.Topic) {
	if len(ended) > 0 {
		c.resize(ended, -1)
		c.srv.backend.Unsubscribe(ended)
	}
}

// unsubscribeAll ends all subscriptions without a reply.
func (c *session) unsubscribeAll() {
	var ended []pubsub.Topic
	for _, of := range c.subscriptions.of {
		for _, sub := range of {
			ended = append(ended, c.remove(sub))
		}
	}
	c.forget(ended)
}

// roomForConfirmations grows out once for the replies to a list of topics. They are many times as long as short names, and growing in steps
// would hold them twice.
func roomForConfirmations(out []byte, word string, names [][]byte) []byte {
	const framing = 24
	size := 0
	for _, name := range names {
		size += framing + len(word) + len(name)
	}
	return slices.Grow(out, size)
}

// appendConfirmation appends the reply for one topic. name may be nil.
func appendConfirmation(out []byte, word string, name []byte, subscriptions int64) []byte {
	out = resp.AppendBulk(append(out, ">3\r\n"...), word)
	if name == nil {
		out = resp.AppendNull(out)
	} else {
		out = resp.AppendBulk(out, name)
	}
	return resp.AppendInt(out, subscriptions)
}
