package watching

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Exec collects the commands and the watched keys of a transaction, and finds their tablet.
type Exec struct {
	Content eval.Transaction

	slots       *slot.Map
	write       bool   // a command writes
	needsLeader bool   // a command has a key that is not always writable
	tablet      uint32 // of all keys
	known       bool   // there was a key
	scattered   bool   // the keys lie in several tablets
}

// NewExec returns an empty transaction for the given tablets, with room for so many commands.
func NewExec(slots *slot.Map, commands int) Exec {
	return Exec{slots: slots, Content: eval.Transaction{Commands: make([]eval.Command, 0, commands)}}
}

// Add adds a command. A command on the whole keyspace concerns all tablets.
func (e *Exec) Add(spec *eval.Spec, database uint8, args [][]byte) {
	e.Content.Commands = append(e.Content.Commands, eval.Command{Args: args, Database: database})
	if spec.Publishes() || spec.Name == "time" { // they need no particular tablet
		return
	}
	e.write = e.write || spec.IsWrite()
	e.needsLeader = e.needsLeader || !pipeline.AlwaysWritable(e.slots, &request.Command{Args: args, Spec: spec, Database: database})
	if e.slots.Len() == 1 {
		return
	}
	e.scattered = e.scattered || spec.Where == eval.Cluster
	spec.EachKey(database, args, func(database uint8, key []byte) bool { e.needs(database, key); return true })
	if !e.known { // a script, which may use any keys of its tablet
		e.tablet = pipeline.TabletWithoutKeys(e.slots, request.Command{Args: args, Spec: spec, Database: database})
	}
}

// TakesMessages reports whether the transaction's PUBLISH commands belong into it, so that they keep the order of the commits. Otherwise the
// session publishes them after the reply: a transaction that only reads has no commit, and one on always-writable keys must not need a leader.
func (e *Exec) TakesMessages(f format.Number) bool {
	return f.Has(format.OrderedMessages) && e.write && e.needsLeader
}

// TakesTime reports whether the transaction's TIME belongs into it, so that it rises in the order of the commits. Otherwise the session
// answers with its node's clock.
func (e *Exec) TakesTime(f format.Number) bool {
	return f.Has(format.RisingTimes) && e.TakesMessages(f)
}

// Watch adds the watched keys, after the commands. It uses them up. now is the newest layout that the node knows.
func (e *Exec) Watch(w *Keys, now *slot.Layout) {
	e.Content.Watched = w.list
	for i := range w.list {
		k := &w.list[i]
		if now.MovesBegun() == 0 {
			k.Mark = 0
		}
		e.needs(k.Database, k.Key)
	}
}

func (e *Exec) needs(database uint8, key []byte) {
	tablet := e.slots.TabletOf(database, key)
	e.scattered = e.scattered || e.known && tablet != e.tablet
	e.tablet, e.known = tablet, true
}

// Tablet returns the tablet of all keys, or pipeline.Several if the transaction needs the coordinator.
func (e *Exec) Tablet() uint32 {
	if e.scattered {
		return pipeline.Several
	}
	return e.tablet
}

// Args returns the internal command that executes the transaction.
func (e *Exec) Args() [][]byte { return e.Content.Encode(e.write) }
