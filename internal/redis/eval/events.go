package eval

import (
	"slices"
	"strings"
)

// EventClasses is a set of classes of keyspace notifications, and of the channels on which they are published. A letter of CONFIG
// SET notify-keyspace-events stands for each.
type EventClasses uint32

// The classes, and the kinds of channels, in the order in which Redis shows their letters.
const (
	GenericEvent EventClasses = 1 << iota
	StringEvent
	ListEvent
	SetEvent
	HashEvent
	SortedSetEvent
	ExpiredEvent
	EvictedEvent
	StreamEvent
	ModuleEvent      // for the types of Redis's modules
	ArrayEvent       // Quord has no arrays
	NewEvent         // a key was created
	OverwrittenEvent // the whole value of a key was replaced
	TypeChangedEvent // the new value has another type
	// KeyChannel: __keyspace@<db>__:<key>. The messages are the names of events.
	KeyChannel
	// EventChannel: __keyevent@<db>__:<event>. The messages are keys.
	EventChannel
	MissEvent // a read has not found its key; Quord does not report it
	// FieldKeyChannel: __subkeyspace@<db>__:<key>. The messages are <event>|<fields>; see ChangedFields.
	FieldKeyChannel
	// FieldEventChannel: __subkeyevent@<db>__:<event>. The messages are <length>:<key>|<fields>.
	FieldEventChannel
	// FieldChannel: __subkeyspaceitem@<db>__:<key>, a newline and one field. The messages are the names of events.
	FieldChannel
	// FieldPairChannel: __subkeyspaceevent@<db>__:<event>|<key>. The messages are <fields>.
	FieldPairChannel
	// MessageEvent stands for the messages that scripts and transactions publish (format.OrderedMessages). It has no letter.
	MessageEvent
)

const (
	eventLetters = "g$lshzxetdanocKEmSTIV"
	// allEvents are the classes for which the letter A stands.
	allEvents = ModuleEvent<<1 - 1
	// FieldChannels are the kinds of channels that name the fields of a hash.
	FieldChannels = FieldKeyChannel | FieldEventChannel | FieldChannel | FieldPairChannel
	// ClassesOfRedis8 need format.FieldEvents.
	ClassesOfRedis8 = ArrayEvent | OverwrittenEvent | TypeChangedEvent | FieldChannels
)

// ParseEvents parses the value of notify-keyspace-events. ok is false if a letter is unknown.
func ParseEvents(letters string) (c EventClasses, ok bool) {
	for _, letter := range []byte(letters) {
		i := strings.IndexByte(eventLetters, letter)
		switch {
		case letter == 'A':
			c |= allEvents
		case i < 0:
			return 0, false
		default:
			c |= 1 << i
		}
	}
	return c, true
}

// String returns the letters as CONFIG GET shows them.
func (c EventClasses) String() string {
	var out []byte
	if c&allEvents == allEvents {
		out = append(out, 'A')
		c &^= allEvents | ArrayEvent
	}
	for i := range len(eventLetters) {
		if c&(1<<i) != 0 {
			out = append(out, eventLetters[i])
		}
	}
	return string(out)
}

// Published returns the classes of published events: none without a kind of channel. It includes the FieldChannels that have messages.
func (c EventClasses) Published() (published EventClasses) {
	if c&(KeyChannel|EventChannel) != 0 {
		published = c &^ (KeyChannel | EventChannel | FieldChannels | MissEvent | ArrayEvent)
	}
	if c&HashEvent != 0 && c&FieldChannels != 0 {
		published |= c & (HashEvent | FieldChannels)
	}
	return published
}

// Event is a keyspace notification: a change of a key, with a name such as "set" or "expired". Or it is a published message:
// then Name is that of its command. An MSET has an event for each key, so a message has no fields that would make all events larger.
type Event struct {
	Database  uint8
	IsMessage bool
	tailSize  uint32 // of the second part of Key
	Name      string
	Key       []byte // the key and then its changed fields, or the channel and then the payload
}

// NewMessage returns the event for a message of the command name. It copies channel and payload.
func NewMessage(name string, channel, payload []byte) Event {
	return Event{IsMessage: true, tailSize: uint32(len(payload)), Name: name, Key: slices.Concat(channel, payload)}
}

// Message returns the parts of an event that is a message.
func (e *Event) Message() (channel, payload []byte) { return e.Subject() }

// NewNotification returns the event of a key. fields is empty, or a list of ChangedFields. The event copies key and fields.
func NewNotification(database uint8, name string, key, fields []byte) Event {
	return Event{Database: database, tailSize: uint32(len(fields)), Name: name, Key: slices.Concat(key, fields)}
}

// Subject returns the parts of an event that is a notification.
func (e *Event) Subject() (key, fields []byte) {
	n := len(e.Key) - int(e.tailSize)
	return e.Key[:n:n], e.Key[n:]
}

// NotifyRemoval reports that elements were removed, and that the key was deleted with the last one. left is the number of elements
// that remain.
func NotifyRemoval(v View, class EventClasses, name string, key []byte, left int) {
	v.Notify(class, name, key)
	if left == 0 {
		v.Notify(GenericEvent, "del", key)
	}
}

// NotifyStored reports that a command has stored a result of n elements at a key. Without any, it has deleted the key, if that
// existed.
func NotifyStored(v View, class EventClasses, name string, key []byte, n int, existed bool) {
	switch {
	case n > 0:
		v.Notify(class, name, key)
	case existed:
		v.Notify(GenericEvent, "del", key)
	}
}

// Remove deletes a key and reports whether it existed.
func Remove(v View, key []byte) (existed bool) {
	_, existed = Peek(v, key)
	v.Delete(key)
	return existed
}
