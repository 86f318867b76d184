package indexing

import (
	"slices"
	"sync"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/shard"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A round stops indexing once it has added maxGrowth bytes to the shards, or an eighth of Config.Bytes if that is less. The memory limit is
// checked only between rounds.
const maxGrowth = 16 << 20

// largeDocument is the size above which the rounds of a node index only one document at a time. Distinct words take seven times their size.
const largeDocument = 256 << 10

// round brings the shards of a replica to the state of one snapshot. The worker fills it, another goroutine runs it, and the worker takes
// its results. Meanwhile the round reads nothing that the worker changes.
type round struct {
	snapshot  *snapshot
	inspector statemachine.Inspector
	slots     slot.Range
	layout    *slot.Layout
	room      int64   // the bytes that it may still add
	free      float64 // the free share of the node's memory for shards
	large     *sync.Mutex

	parts    []*part
	keys     []shard.Place
	narrowed bool
	idle     bool // neither a search nor an heir waited for it
	heirs    []*Replica
	bequests []*bequest
	walk     *walk // or nil
	searches []*search

	// The results.
	position position      // of the walk
	left     []shard.Place // the pending keys for which there was no room
	err      error
}

// part is one index in a round.
type part struct {
	index *index
	*content
	walks bool // the walk is for this index, too
	lacks bool // the index lacks slots that this walk does not cover
	sheds bool // the largest document has to make room
	// The results.
	strands bool
	view    *shard.View
}

// snapshot is shared by a round and its searches. Only the worker counts its users.
type snapshot struct {
	kv.Snapshot
	users int
}

func (s *Service) newSnapshot() (*snapshot, error) {
	taken, err := s.cfg.Store.Snapshot()
	return &snapshot{taken, 1}, err
}

func (s *snapshot) release() {
	if s.users--; s.users == 0 {
		_ = s.Close() // an error does not invalidate the reads
	}
}

// beginRound begins a round with all the work of the replica.
func (r *Replica) beginRound() {
	s := r.service
	if r.catalog == nil {
		if r.loadCatalog(); r.catalog == nil {
			return
		}
	}
	taken, err := s.newSnapshot()
	if err != nil {
		r.fail(err)
		return
	}
	d := &round{
		snapshot: taken, inspector: r.group.Inspector(), slots: r.slots, layout: r.group.Layout(), room: min(maxGrowth, s.cfg.Bytes/8),
		keys: r.takePending(), narrowed: r.narrowed, idle: !r.isAwaited(), free: 1 - float64(s.memory.bytes)/float64(s.cfg.Bytes), large: &s.large,
	}
	filled := r.filled()
	for _, x := range filled {
		p := &part{index: x, content: x.content, sheds: x.hasLarge && s.exceeded()}
		if d.parts = append(d.parts, p); p.sheds {
			d.room = 0
		}
	}
	r.bequeath(d)
	if r.walk == nil {
		r.walk = newWalk(filled, min(stepDocuments, s.cfg.Pending))
	}
	if d.walk = r.walk; d.walk != nil {
		d.position = d.walk.position
		for _, p := range d.parts {
			p.walks, p.lacks = slices.Contains(d.walk.indexes, p.index), p.index.missing != nil
		}
	}
	r.running, r.narrowed, r.compacts = d, false, false
	s.rounds++
	if d.idle {
		s.idleRounds++
	}
	r.pinWaiting(d)
	s.node.Background(d.run, func() { r.endRound(d) })
}

// run is the work of the round, on any goroutine.
func (d *round) run() {
	d.divide()
	d.err = d.inspector.Inspect(d.snapshot, func(v eval.Placed) {
		d.left = d.index(v, d.keys, d.parts)
		if d.walk != nil && len(d.left) == 0 {
			d.stepWalk(v)
		}
	})
	for _, p := range d.parts {
		if d.narrowed {
			d.narrow(p)
		}
		if p.sheds {
			p.shard.FailLargest()
		}
		if p.shard.Wasteful(d.free) {
			p.shard = p.shard.Compact(d.slots.Contains)
		}
		p.view = p.shard.View()
	}
}

// narrow removes the documents that are no longer keys of the tablet.
func (d *round) narrow(p *part) {
	p.shard.Retain(func(at shard.Place) bool {
		strands := d.strands(at)
		p.strands = p.strands || strands
		return d.slots.Contains(at.Slot) && !strands
	})
}

// completes reports whether the part's shard matches the snapshot, after the round has run.
func (d *round) completes(p *part) bool {
	return d.err == nil && len(d.left) == 0 && !p.lacks && (!p.walks || d.position.ended())
}

// strands reports whether a key is stranded: stored in a slot where no command looks for it. A recovery can leave such keys.
func (d *round) strands(at shard.Place) bool {
	return d.layout.MovesBegun() > 0 && d.layout.Strands(0, []byte(at.Key), at.Slot)
}

// index brings keys up to date in the shards of parts. It returns the keys that remain when the round's room is used up. Some shards may
// have the first of these already; indexing it again takes no room there.
func (d *round) index(v eval.Placed, keys []shard.Place, parts []*part) (left []shard.Place) {
	for i, at := range keys {
		if !d.slots.Contains(at.Slot) {
			continue
		}
		key, strands := []byte(at.Key), d.strands(at)
		for _, p := range parts {
			if !p.index.schema.Holds(key) {
				continue
			}
			if d.room <= 0 {
				return keys[i:]
			}
			before := p.shard.Bytes()
			v.NextCommand()
			if doc, found := p.reader.Read(v, at); found && !strands {
				d.put(p, doc)
			} else {
				p.shard.Delete(at)
				p.strands = p.strands || found
			}
			d.room -= p.shard.Bytes() - before
		}
	}
	return nil
}

func (d *round) put(p *part, doc *shard.Document) {
	if doc.Size(p.index.schema) > largeDocument {
		d.large.Lock()
		defer d.large.Unlock()
	}
	p.shard.Put(doc)
}

// stepWalk takes one step of the walk.
func (d *round) stepWalk(v eval.Placed) {
	parts := slices.DeleteFunc(slices.Clone(d.parts), func(p *part) bool { return !p.walks })
	if !d.position.begun {
		for _, p := range parts {
			p.shard.Doubt(d.walk.slots.has)
		}
	}
	if len(d.position.found) == 0 {
		d.position = d.walk.step(v, d.position, d.slots.End)
	}
	d.position.found = d.index(v, d.position.found, parts)
	if d.position.ended() {
		for _, p := range parts {
			p.shard.DropDoubted()
		}
	}
}

// endRound takes the results of a round, and lets its searches go on.
func (r *Replica) endRound(d *round) {
	s := r.service
	s.rounds--
	if d.idle {
		s.idleRounds--
	}
	r.running = nil
	if !r.stopped {
		r.takeResults(d)
		r.handOver(d)
	}
	r.endSearches(d)
	d.snapshot.release()
	s.makeRoom()
	s.enqueue(r)
	s.Step()
}

func (r *Replica) takeResults(d *round) {
	if d.err != nil {
		r.miss(d.keys)
		r.cancelWalk()
		r.fail(d.err)
	} else {
		r.service.progress++
		r.addPending(d.left)
	}
	if w := r.walk; w != nil && w == d.walk {
		if w.position = d.position; w.position.ended() {
			r.walk = nil
		}
	}
	for _, p := range d.parts {
		if x := p.index; r.has(x) {
			r.service.setView(x, p.view, p.shard)
			x.strands, x.complete = x.strands || p.strands, x.complete || d.completes(p)
		}
	}
	r.retireFormer()
	if d.layout.Number() != r.layout {
		r.rebuild(func(x *index) bool { return x.strands })
	}
	if d.err == nil && r.catalog != nil && !slices.ContainsFunc(r.indexes, r.lacksSlots) {
		r.problem = nil
	}
}
