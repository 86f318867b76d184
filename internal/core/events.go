package core

import (
	"fmt"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// events publishes the keyspace notifications of the tablets that this node leads.
type events struct {
	wanted statemachine.EventFilter
	// channels holds the kinds of channels on which the events are published.
	channels eval.EventClasses
}

// adoptEvents adopts the setting notify-keyspace-events in a new registry.
func (ev *events) adoptEvents(r *registry.Registry) {
	classes, _ := eval.ParseEvents(r.Parameters()["notify-keyspace-events"]) // none if this version does not know a letter
	ev.wanted.Set(classes.Published())
	ev.channels = classes
}

// publishEvents publishes events, which are now visible.
func (c *Core) publishEvents(events statemachine.Events) {
	for _, e := range events {
		if c.events.channels&eval.KeyChannel != 0 {
			c.Publish(pubsub.Message{Channel: fmt.Appendf(nil, "__keyspace@%d__:%s", e.Database, e.Key), Payload: []byte(e.Name)})
		}
		if c.events.channels&eval.EventChannel != 0 {
			c.Publish(pubsub.Message{Channel: fmt.Appendf(nil, "__keyevent@%d__:%s", e.Database, e.Name), Payload: e.Key})
		}
	}
}
