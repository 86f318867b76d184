package statemachine

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/redis/eval"
)

// Events are keyspace notifications and published messages, in their order.
type Events []eval.Event

// EventFilter holds the classes of events that subscribers get (CONFIG SET notify-keyspace-events). Any goroutine may use it.
type EventFilter struct{ classes atomic.Uint32 }

// Set sets the classes.
func (f *EventFilter) Set(c eval.EventClasses) { f.classes.Store(uint32(c)) }

// Classes returns the classes: none if f is nil.
func (f *EventFilter) Classes() eval.EventClasses {
	if f == nil {
		return 0
	}
	return eval.EventClasses(f.classes.Load())
}
