package indexing

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// After FT.ALTER a replica builds a new shard. Meanwhile it keeps the former index up to date, and gives it to the searches that use none of
// the added fields. The former index is the first to go if memory is short, and the heir of a split does not get it.

// appendFormer appends the index among old that can answer for the new definition d, if there is one.
func appendFormer(indexes []*index, d *catalog.Definition, old []*index) []*index {
	i := slices.IndexFunc(old, func(x *index) bool { return x.complete && d.Extends(x.definition) })
	if i < 0 {
		return indexes
	}
	old[i].former = true
	return append(indexes, old[i])
}

// retireFormer removes the former indexes whose successors are complete.
func (r *Replica) retireFormer() {
	r.remove(func(x *index) bool { return x.former && r.find(x.definition.Name).complete })
}

// indexFor returns the index that is to answer a search. The search must have the replica's catalog, and name one of its indexes.
func (r *Replica) indexFor(q *search) *index {
	named := r.named(q.Index)
	switch {
	case len(named) > 1 && q.fields > 0 && q.fields <= len(named[1].schema.Fields):
		return named[1]
	case len(named) > 1 && !q.examined:
		r.examine(q)
	}
	return named[0]
}

// examine sets the fields of a search later, because parsing may take too long for the worker.
func (r *Replica) examine(q *search) {
	s, command, fields := r.service, r.commandOf(q), 0
	q.examined = true
	s.node.Background(func() {
		if call, err := command.Parse(); err == nil {
			fields = call.Fields()
		}
	}, func() {
		q.fields = fields
		s.enqueue(r)
		s.Step()
	})
}
