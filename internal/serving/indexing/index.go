package indexing

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/document"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// index is one index in one replica. To rebuild it, the worker replaces the whole value, so a running round need not be stopped.
type index struct {
	definition *catalog.Definition
	schema     *schema.Index
	// content is nil if the index does not fit into memory. Only a round may use it.
	content *content
	// missing holds the slots that the next walk has to index.
	missing slotSet
	// inherits is set while the index waits for the documents of the replica's parent.
	inherits bool
	// former is set if FT.ALTER has added fields since. The index stays until its successor is complete; see alter.go.
	former bool

	// As of the last round. view is nil before the first one.
	view *shard.View
	// waste is the part of bytes that a compaction would free.
	bytes, waste int64
	// hasLarge is the result of shard.Shard.HasLarge.
	hasLarge bool
	// complete is set once the index has covered all slots. strands is set if it has left out a stranded key; see round.strands.
	complete, strands bool

	unfit unfit
}

// content is a shard and the reader of its documents.
type content struct {
	shard  *shard.Shard
	reader *document.Reader
}

// loadCatalog reads the definitions. The indexes that have not changed stay as they are.
func (r *Replica) loadCatalog() {
	c, indexes, err := r.readCatalog()
	r.catalog = c
	r.setIndexes(indexes)
	if err != nil {
		r.fail(err)
	}
}

func (r *Replica) readCatalog() (c *catalog.Catalog, indexes []*index, err error) {
	s := r.service
	var encoded []byte
	if err := r.group.Inspector().Inspect(s.cfg.Store, func(v eval.Placed) { encoded = command.EncodedIndexes(v) }); err != nil {
		return nil, nil, err
	}
	if c, err = s.decode(encoded); err != nil {
		return nil, nil, err
	}
	for _, d := range c.Indexes {
		old := r.named(d.Name)
		if len(old) > 0 && d.Equal(old[0].definition) {
			indexes = append(indexes, old...)
			continue
		}
		parsed, err := d.Index()
		if err != nil {
			return nil, nil, fmt.Errorf("the index %.64q: %w", d.Name, err)
		}
		indexes = appendFormer(append(indexes, s.newIndex(d, parsed)), d, old)
	}
	return c, indexes, nil
}

// newIndex returns an index that lacks all slots.
func (s *Service) newIndex(d *catalog.Definition, parsed *schema.Index) *index {
	empty := shard.New(parsed)
	empty.Means, empty.Limit = &s.means, max(s.cfg.Bytes, leastDocumentLimit)
	return &index{definition: d, schema: parsed, content: &content{empty, document.NewReader(parsed, empty.Limit)}, missing: allSlots}
}

// named returns the index with a name, followed by its former one if there is one.
func (r *Replica) named(name string) []*index {
	first, _ := slices.BinarySearchFunc(r.indexes, name, func(x *index, name string) int { return strings.Compare(x.definition.Name, name) })
	end := first
	for end < len(r.indexes) && r.indexes[end].definition.Name == name {
		end++
	}
	return r.indexes[first:end]
}

// find returns the index with a name, or nil.
func (r *Replica) find(name string) *index {
	if named := r.named(name); len(named) > 0 {
		return named[0]
	}
	return nil
}

// has reports whether an index is still one of the replica's.
func (r *Replica) has(x *index) bool { return slices.Contains(r.named(x.definition.Name), x) }

// remove removes the chosen indexes, which must be former ones.
func (r *Replica) remove(chosen func(*index) bool) {
	if slices.ContainsFunc(r.indexes, chosen) {
		r.setIndexes(slices.DeleteFunc(slices.Clone(r.indexes), chosen))
	}
}

// rebuild replaces the chosen indexes with empty ones, which a walk then fills. It removes former ones instead.
func (r *Replica) rebuild(chosen func(*index) bool) {
	r.remove(func(x *index) bool { return x.former && chosen(x) })
	if !slices.ContainsFunc(r.indexes, chosen) {
		return
	}
	indexes := slices.Clone(r.indexes)
	for i, x := range indexes {
		if chosen(x) {
			indexes[i] = r.service.newIndex(x.definition, x.schema)
		}
	}
	r.setIndexes(indexes)
}

// replace puts one index in the place of another.
func (r *Replica) replace(old, next *index) {
	indexes := slices.Clone(r.indexes)
	indexes[slices.Index(indexes, old)] = next
	r.setIndexes(indexes)
}

// setIndexes replaces the indexes, and updates the memory account, the prefixes, the walk and the service's lists.
func (r *Replica) setIndexes(indexes []*index) {
	s := r.service
	switch had := len(r.indexes) > 0; {
	case !had && len(indexes) > 0:
		s.indexed = append(s.indexed, r)
	case had && len(indexes) == 0:
		s.indexed = slices.DeleteFunc(s.indexed, func(o *Replica) bool { return o == r })
	}
	s.count(r.indexes, indexes)
	r.indexes = indexes
	r.prefixes = prefixesOf(r.filled())
	if r.walk != nil && !slices.ContainsFunc(r.walk.indexes, r.has) {
		r.walk = nil
	}
	if r.hasWork() {
		s.enqueue(r)
	}
}

// filled returns the indexes that have a shard.
func (r *Replica) filled() []*index {
	return slices.DeleteFunc(slices.Clone(r.indexes), func(x *index) bool { return x.content == nil })
}

// Ready reports whether the replica has built an index, so that its searches would suffer from a leader that has not.
func (r *Replica) Ready() bool {
	return r != nil && slices.ContainsFunc(r.indexes, func(x *index) bool { return x.complete })
}
