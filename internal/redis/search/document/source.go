package document

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

const (
	// maxWork bounds the work on the JSON of one document to about a quarter of a second, and workPerByte more for each of its bytes.
	maxWork     = jsontext.MaxWork / 4
	workPerByte = 256
	// openWork is the time of finding a key in a snapshot, in nanoseconds. A View counts far less for it.
	openWork = 10_000
	// fieldWork is that of finding a field of a hash.
	fieldWork = 100
)

// source is an open hash or JSON document. It must not be copied.
type source struct {
	store known
	hash  collection.Hash
	json  jsondoc.Document
	meter jsontext.Meter
}

// known is a View that has read the record of a key. Package collection would read it again.
type known struct {
	eval.View
	record record.Record
}

// Get implements collection.Store.
func (k *known) Get([]byte) (record.Record, bool) { return k.record, true }

// open opens the key in a place. It returns false if there is none, or if the key has another type.
func (s *source) open(v eval.Placed, on schema.Source, at shard.Place) bool {
	v.Spend(openWork)
	v.LookIn(at.Slot)
	key := []byte(at.Key)
	r, found := v.Get(key)
	*s = source{store: known{v, r}}
	switch {
	case found && on == schema.Hash && r.Kind == record.Hash:
		s.hash, _ = collection.OpenHash(&s.store, key)
		return s.hash.Live() > 0 // the key ends with its last field
	case found && on == schema.JSON && r.Kind == record.JSON:
		var pieces jsondoc.Store
		if r.Elements.Number != 0 {
			pieces = v.Elements(r.Elements)
		}
		s.meter = jsontext.Meter{Left: maxWork, Total: v}
		s.json = jsondoc.Open(r.Value, pieces, &s.meter)
		s.meter.Left += workPerByte * int64(s.json.Root.Size())
		return true
	}
	return false
}

// field returns the value of a field of the hash.
func (s *source) field(name string) (value []byte, found bool) {
	s.store.Spend(fieldWork + len(name))
	value, _, found = s.hash.Get([]byte(name))
	return value, found
}
