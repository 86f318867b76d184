package eval

import (
	"bytes"
	"iter"
	"strconv"

	"github.com/quorddb/quord/internal/redis/resp"
)

// FieldNotifier is a View whose events can name the fields of a hash. Replicas differ in what they collect, so neither a reply nor the
// counted work may depend on it.
type FieldNotifier interface {
	// FieldRoom returns the bytes that are left for lists of fields. wanted is false if no event names fields.
	FieldRoom() (room int, wanted bool)
	// NotifyFields is View.Notify for the event of a hash, with a list of ChangedFields.
	NotifyFields(name string, key, fields []byte)
}

// TooManyFields takes the place of a list for which there was no room.
const TooManyFields = "-"

// ChangedFields collects the fields for one event of a hash. Its list has the notation of the messages: each field follows its length,
// as in 4:name,3:age.
type ChangedFields struct {
	// N is the number of added fields.
	N int

	view     View
	notifier FieldNotifier // nil if the names are not wanted
	room     int
	list     []byte
}

// ChangeFields returns an empty ChangedFields.
func ChangeFields(v View) ChangedFields {
	if notifier, ok := v.(FieldNotifier); ok {
		if room, wanted := notifier.FieldRoom(); wanted {
			return ChangedFields{view: v, notifier: notifier, room: room}
		}
	}
	return ChangedFields{view: v}
}

// Add adds a field.
func (c *ChangedFields) Add(field []byte) {
	c.N++
	switch {
	case c.notifier == nil || string(c.list) == TooManyFields:
		return
	case len(c.list)+len(field) > c.room:
		c.list = []byte(TooManyFields)
		return
	case c.N > 1:
		c.list = append(c.list, ',')
	}
	c.list = append(append(strconv.AppendInt(c.list, int64(len(field)), 10), ':'), field...)
}

// Notify reports the event, unless no field was added.
func (c *ChangedFields) Notify(name string, key []byte) {
	switch {
	case c.N == 0:
	case c.notifier == nil:
		c.view.Notify(HashEvent, name, key)
	default:
		c.notifier.NotifyFields(name, key, c.list)
	}
}

// NotifyFields reports an event of some fields of a hash, unless there are none.
func NotifyFields(v View, name string, key []byte, fields ...[]byte) {
	c := ChangeFields(v)
	for _, field := range fields {
		c.Add(field)
	}
	c.Notify(name, key)
}

// FieldsIn returns the fields in a list of ChangedFields, up to the first malformed one.
func FieldsIn(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := list; ; {
			length, text, found := bytes.Cut(rest, []byte(":"))
			n, ok := resp.ParseInt(length)
			if !found || !ok || n < 0 || n > int64(len(text)) || !yield(text[:n]) {
				return
			}
			rest = bytes.TrimPrefix(text[n:], []byte(","))
		}
	}
}
