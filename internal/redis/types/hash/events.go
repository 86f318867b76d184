package hash

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
)

// save stores a hash, and reports an event of its changed fields. Before that, it reports the expiry of the fields that the command has
// replaced or deleted, because no later entry will find them.
func save(v eval.View, h *collection.Hash, key []byte, changed eval.ChangedFields, events ...string) {
	h.Save()
	if len(h.Expired) > 0 {
		eval.NotifyFields(v, "hexpired", key, h.Expired...)
	}
	for _, event := range events {
		changed.Notify(event, key)
	}
	if h.Len() == 0 && changed.N+len(h.Expired) > 0 {
		v.Notify(eval.GenericEvent, "del", key)
	}
}

// fieldsOf returns the fields among some pairs of a field and a value.
func fieldsOf(v eval.View, pairs [][]byte) eval.ChangedFields {
	fields := eval.ChangeFields(v)
	for i := 0; i < len(pairs); i += 2 {
		fields.Add(pairs[i])
	}
	return fields
}
