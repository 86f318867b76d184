package participant

import (
	"time"

	"github.com/quorddb/quord/internal/replica/txn"
)

// reservation holds the keys of a tablet that a batch has fetched and not locked yet. Its kind is txn.Release if there is none.
type reservation struct {
	kind  txn.Reserve
	batch txn.ID
	keys  map[uint32]struct{} // by txn.Hash
	until time.Duration
}

// follows reports whether the reservation is for a later batch of the same coordinator.
func (r *reservation) follows(batch txn.ID) bool {
	return r.batch.Term == batch.Term && r.batch.Serial > batch.Serial
}

func (r *reservation) has(database uint8, key []byte) bool {
	_, found := r.keys[txn.Hash(database, key)]
	return found
}

// reserve adds the keys of a fetch to the reservation.
func (t *tabletState) reserve(f *fetch, until time.Duration) {
	r := &t.reservation
	r.kind, r.batch, r.until = max(r.kind, f.Reserve), f.Batch, until
	if r.keys == nil {
		r.keys = make(map[uint32]struct{}, len(f.Wants)+len(f.commands))
	}
	for i := range f.Wants {
		k := f.Wants[i].Key
		r.keys[txn.Hash(k.Database, []byte(k.Name))] = struct{}{}
	}
	for i := range f.commands {
		r.keys[f.commands[i].Hash] = struct{}{}
	}
	t.group.Reserve(r.kind)
}

// release ends the reservation of a batch, if there is one.
func (t *tabletState) release(batch txn.ID) {
	if r := &t.reservation; r.kind != txn.Release && r.batch == batch {
		*r = reservation{batch: batch}
		t.group.Reserve(txn.Release)
		t.released = true
	}
}
