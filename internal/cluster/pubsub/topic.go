package pubsub

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/zeebo/xxh3"
)

// Kind is the kind of a subscription.
type Kind uint8

// The kinds, with the commands that subscribe.
const (
	Channel Kind = iota // SUBSCRIBE
	Pattern             // PSUBSCRIBE
	Shard               // SSUBSCRIBE
	// Kinds is the number of kinds.
	Kinds = 3
)

// Topic is a channel, a pattern or a shard channel to which clients subscribe.
type Topic struct {
	Kind Kind
	Name string
}

// Message is a published message.
type Message struct {
	// Kind is Channel or Shard.
	Kind             Kind
	Channel, Payload []byte
	// Patterns are the patterns with subscribers on any node that match the channel.
	Patterns []string
	// Stamp is set for a message that may be sent more than once. The receiver passes it through Seen.
	Stamp *Stamp
	// Master is the leader of the key of a keyspace notification, unless that is the sender. It must be zero before format 7.
	Master ident.NodeID
	// Age is set for a message that has waited for a connection to this node. Younger subscriptions do not get it.
	Age time.Duration
}

// hash returns the number by which nodes tell each other of a channel.
func (t Topic) hash() uint64 { return t.Kind.apart(xxh3.HashStringSeed(t.Name, uint64(t.Kind))) }

func (m *Message) hash() uint64 { return m.Kind.apart(xxh3.HashSeed(m.Channel, uint64(m.Kind))) }

// apart inverts the hash of a shard channel. The seed does not suffice: xxh3 gives "ch0" with one seed the hash of "ch2" with another.
func (k Kind) apart(hash uint64) uint64 {
	if k == Shard {
		return ^hash
	}
	return hash
}

// oldHash returns the number that a node of format 7 uses for a channel with this hash.
func (k Kind) oldHash(hash uint64) uint64 { return k.apart(hash) }
