package pubsub

import (
	"encoding/binary"
	"errors"
)

// CacheTopic is the channel of ChangedKeys. A node subscribes to it while clients of it keep values in caches of their own.
var CacheTopic = Topic{Kind: Shard, Name: "\x00changed keys"}

// ChangedKeys tells the nodes whose clients cache values (CLIENT TRACKING) which keys have changed. The leader of a tablet sends it
// when the change is applied.
type ChangedKeys struct {
	// Origin is a random number of the sending process, and Number counts its messages from 1. A gap shows that one was lost; then
	// any key may have changed.
	Origin, Number uint64
	// Keys are the changed keys, of any database.
	Keys []ChangedKey
	// All is set if any key may have changed.
	All bool
}

// Mark stands for the ChangedKeys of an origin up to a number.
type Mark struct{ Origin, Number uint64 }

// Marks returns how far the connected nodes had published their ChangedKeys when they last confirmed this node's subscriptions. After
// a subscription to CacheTopic, this node gets all later ones.
func (h *Hub) Marks() (marks []Mark) {
	for _, p := range h.peers {
		if p.mark.Number > 0 {
			marks = append(marks, p.mark)
		}
	}
	return marks
}

// ChangedKey is a changed key and the write that has changed it, as in request.Request.
type ChangedKey struct {
	Name   []byte
	Origin uint64
}

// Message returns the message that carries c.
func (c *ChangedKeys) Message() Message {
	size := 3 * binary.MaxVarintLen64
	for _, k := range c.Keys {
		size += binary.MaxVarintLen64 + 8 + len(k.Name)
	}
	b := make([]byte, 0, size)
	b = binary.AppendUvarint(binary.AppendUvarint(b, c.Origin), c.Number)
	if c.All {
		return Message{Kind: CacheTopic.Kind, Channel: []byte(CacheTopic.Name), Payload: append(b, 1)}
	}
	b = append(b, 0)
	for _, k := range c.Keys {
		b = binary.BigEndian.AppendUint64(append(binary.AppendUvarint(b, uint64(len(k.Name))), k.Name...), k.Origin)
	}
	return Message{Kind: CacheTopic.Kind, Channel: []byte(CacheTopic.Name), Payload: b}
}

// ChangedKeys decodes a message of CacheTopic. It returns false for any other message. If the message is damaged, any key may
// have changed. The keys are parts of the payload.
func (m *Message) ChangedKeys() (c ChangedKeys, ok bool) {
	if m.Kind != CacheTopic.Kind || string(m.Channel) != CacheTopic.Name {
		return c, false
	}
	if c.decode(m.Payload) != nil {
		return ChangedKeys{All: true}, true
	}
	return c, true
}

// Substitute returns the message that takes the place of a lost one of CacheTopic, and of all before it: any key may have changed. It
// returns false for any other message.
func (m *Message) Substitute() (c ChangedKeys, ok bool) {
	if m.Kind != CacheTopic.Kind || string(m.Channel) != CacheTopic.Name {
		return c, false
	}
	_, _ = c.decodeNumbers(m.Payload) // if they are damaged, the receiver sees a gap
	c.All = true
	return c, true
}

var errDamaged = errors.New("the message is damaged")

// decodeNumbers decodes Origin and Number, and returns the rest.
func (c *ChangedKeys) decodeNumbers(b []byte) (rest []byte, err error) {
	for _, into := range []*uint64{&c.Origin, &c.Number} {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, errDamaged
		}
		*into, b = v, b[n:]
	}
	return b, nil
}

func (c *ChangedKeys) decode(b []byte) error {
	b, err := c.decodeNumbers(b)
	if err != nil || len(b) == 0 || b[0] > 1 {
		return errDamaged
	}
	c.All = b[0] == 1
	for b = b[1:]; len(b) > 0; {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) || uint64(len(b)-n)-size < 8 {
			return errDamaged
		}
		end := n + int(size)
		c.Keys = append(c.Keys, ChangedKey{Name: b[n:end], Origin: binary.BigEndian.Uint64(b[end:])})
		b = b[end+8:]
	}
	return nil
}
