package store

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/overlay"
)

// group is the state of a group's log in memory: its bounds, so that Apply does not read the disk, and the entries that
// are not yet in Pebble. These follow the entries in Pebble.
type group struct {
	// Readers use now, exists and tail, which are guarded by groupMu. tail holds the entries up to now.Last that are
	// not in Pebble. Its elements are immutable, because captures share them.
	now    kv.Group
	exists bool
	tail   []kv.Entry
	bytes  int64 // of the data in tail; guarded by applyMu

	// next, nextExists and staged belong to the running Apply.
	next       kv.Group
	nextExists bool
	staged     bool

	// The remaining fields are guarded by applyMu. changed is set if Pebble does not have the current state of the
	// group. fork is the lowest index of an entry that was replaced since the last capture. stored is the range of
	// entries in Pebble, valid or not; only checkpoints use it.
	changed bool
	fork    uint64
	stored  kv.Span
}

const noFork = ^uint64(0)

// tailStart returns the index of the last entry before the tail.
func (g *group) tailStart() uint64 { return g.now.Last - uint64(len(g.tail)) }

// cutTail removes the first n entries of the tail.
func (g *group) cutTail(n uint64) {
	n = min(n, uint64(len(g.tail)))
	g.bytes -= dataBytes(g.tail[:n])
	g.tail = append([]kv.Entry(nil), g.tail[n:]...)
}

func dataBytes(entries []kv.Entry) (n int64) {
	for i := range entries {
		n += int64(len(entries[i].Data))
	}
	return n
}

// follow applies op to the group. e is the effect of op.
func (g *group) follow(op *kv.LogOp, e *kv.Effect) {
	g.changed = true
	if op.Destroy || op.Reset != nil {
		g.tail, g.bytes, g.fork, g.now.Last = nil, 0, 0, 0
		if op.Reset != nil {
			g.now.Last = op.Reset.Index
		}
	}
	if len(op.Append) > 0 {
		first := op.Append[0].Index
		if first <= g.now.Last {
			g.fork = min(g.fork, first)
			start := g.tailStart()
			keep := max(first-1, start) - start
			g.bytes -= dataBytes(g.tail[keep:])
			g.tail = g.tail[:keep:keep] // captures share the entries after it
		}
		g.tail, g.bytes = append(g.tail, op.Append...), g.bytes+dataBytes(op.Append)
		g.now.Last = e.After.Last
	}
	if start := g.tailStart(); e.After.Start.Index > start && len(g.tail) > 0 {
		g.cutTail(e.After.Start.Index - start)
	}
	g.now, g.exists = e.After, e.Exists
}

// groupCapture is the state of a group in a checkpoint.
type groupCapture struct {
	group  *group
	now    kv.Group
	exists bool
	tail   []kv.Entry
	stored kv.Span
}

// capture returns the current state of the group for a checkpoint. Later changes belong to the next checkpoint.
func (g *group) capture() groupCapture {
	g.changed, g.fork = false, noFork
	return groupCapture{group: g, now: g.now, exists: g.exists, tail: g.tail, stored: g.stored}
}

// fill adds the operations to b that bring Pebble up to date with the capture. It ignores the errors of Batch methods,
// which only indexed batches return.
func (c *groupCapture) fill(b *pebble.Batch) {
	id := c.now.ID
	live := c.live()
	dropEntries(b, id, kv.Span{Lo: c.stored.Lo, Hi: min(c.stored.Hi, live.Lo)})
	dropEntries(b, id, kv.Span{Lo: max(c.stored.Lo, live.Hi), Hi: c.stored.Hi})
	for i := range c.tail {
		e := &c.tail[i]
		d := b.SetDeferred(logKeyLen, len(e.Data)+entryOverhead)
		putLogKey(d.Key, id, e.Index)
		putEntry(d.Value, d.Key, e)
		_ = d.Finish()
	}
	if !c.exists {
		d := b.DeleteDeferred(hardKeyLen)
		putHardKey(d.Key, id)
		_ = d.Finish()
		return
	}
	d := b.SetDeferred(hardKeyLen, hardLen)
	putHardKey(d.Key, id)
	putHard(d.Value, d.Key, &c.now)
	_ = d.Finish()
}

// batchBytes returns at least the bytes that fill adds.
func (c *groupCapture) batchBytes() int64 {
	return int64((2*pointDeletes+len(c.tail)+1)*(overlay.OpOverhead+logKeyLen+entryOverhead)+hardLen) + dataBytes(c.tail)
}

// live returns the range of entries in the log.
func (c *groupCapture) live() kv.Span {
	if !c.exists {
		return kv.Span{Lo: noFork, Hi: noFork}
	}
	return kv.Span{Lo: c.now.Start.Index + 1, Hi: c.now.Last + 1}
}

// wrote drops the entries from memory that Pebble contains since the checkpoint. It returns true if the group can be
// forgotten.
func (g *group) wrote(c *groupCapture) bool {
	g.stored = kv.Span{}
	if live := c.live(); live.Len() > 0 {
		g.stored = live
	}
	valid := min(c.now.Last+1, g.fork) // entries below this index are the same in Pebble
	if start := g.tailStart(); c.exists && g.exists && valid > start+1 {
		g.cutTail(valid - 1 - start)
	}
	return !g.exists && !g.changed && g.stored.Len() == 0
}

// stage computes the effects of ops on their groups and appends them to s.effects. Readers see nothing of it before
// publish.
func (s *Store) stage(ops []kv.LogOp) error {
	for i := range ops {
		g := s.stageGroup(ops[i].Group)
		e, err := ops[i].Effect(g.next, g.nextExists)
		if err != nil {
			return fmt.Errorf("store: %w", err)
		}
		g.next, g.nextExists = e.After, e.Exists
		s.effects = append(s.effects, e)
	}
	return nil
}

func (s *Store) stageGroup(id uint32) *group {
	s.groupMu.RLock()
	g := s.groups[id]
	s.groupMu.RUnlock()
	if g == nil {
		g = &group{now: kv.Group{ID: id}, fork: noFork}
		s.groupMu.Lock()
		s.groups[id] = g
		s.groupMu.Unlock()
	}
	if !g.staged {
		// now and exists change only under applyMu, which this goroutine holds, so it may read them without groupMu.
		g.next, g.nextExists, g.staged = g.now, g.exists, true
		s.staged = append(s.staged, g)
	}
	return g
}

// publish makes the staged operations visible to readers.
func (s *Store) publish(ops []kv.LogOp) {
	if len(ops) == 0 {
		return
	}
	s.groupMu.Lock()
	defer s.groupMu.Unlock()
	for i := range ops {
		g := s.groups[ops[i].Group]
		before := g.bytes
		g.follow(&ops[i], &s.effects[i])
		s.entryBytes.Add(g.bytes - before)
	}
}

// unstage ends what stage started, whether it was published or not, and removes groups that do not exist.
func (s *Store) unstage() {
	for _, g := range s.staged {
		g.staged = false
		if !g.exists && !g.changed && g.stored.Len() == 0 {
			s.groupMu.Lock()
			delete(s.groups, g.now.ID)
			s.groupMu.Unlock()
		}
	}
	s.staged, s.effects = reuse(s.staged), reuse(s.effects)
}

// reuse empties a scratch slice for reuse, or drops it if it is large.
func reuse[T any](scratch []T) []T {
	if cap(scratch) > maxScratch {
		return nil
	}
	clear(scratch)
	return scratch[:0]
}

// Groups implements kv.Store.
func (s *Store) Groups(fn func(kv.Group) error) error {
	if s.reads.closed() {
		return kv.ErrClosed
	}
	s.groupMu.RLock()
	all := make([]kv.Group, 0, len(s.groups))
	for _, g := range s.groups {
		if g.exists {
			all = append(all, g.now)
		}
	}
	s.groupMu.RUnlock()
	slices.SortFunc(all, func(a, b kv.Group) int {
		if a.ID < b.ID {
			return -1
		}
		return 1
	})
	for _, g := range all {
		if err := fn(g); err != nil {
			return err
		}
	}
	return nil
}

// errGap is returned if entries are missing within the bounds of a log.
var errGap = errors.New("entries are missing")

// Entries implements kv.Store.
func (s *Store) Entries(group uint32, lo, hi, maxBytes uint64) ([]kv.Entry, error) {
	if hi <= lo {
		return nil, nil
	}
	if !s.reads.enter() {
		return nil, kv.ErrClosed
	}
	defer s.reads.leave()
	found, err := s.entries(group, lo, hi, maxBytes)
	if errors.Is(err, errGap) && !s.isWedged() {
		// An Apply may have changed the log between reading its bounds and its entries. Repeat the read under the lock.
		s.applyMu.Lock()
		found, err = s.entries(group, lo, hi, maxBytes)
		s.applyMu.Unlock()
	}
	if errors.Is(err, errGap) {
		return nil, fmt.Errorf("store: group %d, entries [%d, %d): %w: %w", group, lo, hi, kv.ErrCorrupt, err)
	}
	return found, err
}

func (s *Store) entries(id uint32, lo, hi, maxBytes uint64) (found []kv.Entry, err error) {
	s.groupMu.RLock()
	var bounds kv.Group
	var tail []kv.Entry
	g, ok := s.groups[id]
	ok = ok && g.exists
	if ok {
		bounds, tail = g.now, g.tail
	}
	s.groupMu.RUnlock()
	if !ok || lo <= bounds.Start.Index || lo > bounds.Last {
		return nil, kv.ErrNotFound
	}
	hi = min(hi, bounds.Last+1)
	left := budget{bytes: maxBytes}
	start := bounds.Last - uint64(len(tail))
	if lo <= start {
		if found, err = s.stored(id, lo, min(hi, start+1), &left); err != nil || left.spent {
			return found, err
		}
		lo = start + 1
	}
	for ; lo < hi && left.take(len(tail[lo-start-1].Data)); lo++ {
		found = append(found, tail[lo-start-1])
	}
	return found, nil
}

// budget limits the bytes of data that are read. The first entry is always allowed.
type budget struct {
	bytes, used uint64
	any, spent  bool
}

func (b *budget) take(n int) bool {
	b.used += uint64(n)
	if b.any && b.used > b.bytes {
		b.spent = true
		return false
	}
	b.any = true
	return true
}

// stored reads the entries [lo, hi) from Pebble, which must contain them.
func (s *Store) stored(id uint32, lo, hi uint64, left *budget) (found []kv.Entry, err error) {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: logKey(id, lo), UpperBound: logKey(id, hi)})
	if err != nil {
		return nil, readError("read log", err)
	}
	defer func() {
		if closeErr := it.Close(); closeErr != nil {
			found, err = nil, readError("read log", closeErr)
		}
	}()
	found = make([]kv.Entry, 0, min(hi-lo, 64))
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return nil, readError("read log", err)
		}
		if !left.take(max(0, len(value)-entryOverhead)) {
			return found, nil
		}
		e, err := decodeEntry(it.Key(), value)
		if err != nil {
			return nil, fmt.Errorf("store: %w", err)
		}
		if e.Index != lo+uint64(len(found)) {
			return nil, fmt.Errorf("%w before %d", errGap, e.Index)
		}
		found = append(found, e)
	}
	if it.Error() == nil && uint64(len(found)) < hi-lo {
		return nil, fmt.Errorf("%w from %d on", errGap, lo+uint64(len(found)))
	}
	return found, nil
}

// loadGroups reads all hard states from Pebble and finds the last entry of each log.
func (s *Store) loadGroups() (err error) {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{hardPrefix}, UpperBound: []byte{hardEnd}})
	if err != nil {
		return readError("read hard states", err)
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	logs, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{logPrefix}, UpperBound: []byte{logEnd}})
	if err != nil {
		return readError("read logs", err)
	}
	defer func() { err = errors.Join(err, logs.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return readError("read hard states", err)
		}
		g, err := decodeHard(it.Key(), value)
		if err != nil {
			return err
		}
		if err := findEnd(logs, &g); err != nil {
			return err
		}
		s.groups[g.ID] = &group{now: g, exists: true, fork: noFork, stored: kv.Span{Lo: g.Start.Index + 1, Hi: g.Last + 1}}
	}
	if err := it.Error(); err != nil {
		return readError("read hard states", err)
	}
	return s.refuseOrphans(logs)
}

// findEnd sets g.Last. It returns an error if the log does not start at the right index.
func findEnd(logs *pebble.Iterator, g *kv.Group) error {
	if !logs.SeekGE(logKey(g.ID, 0)) {
		return logs.Error()
	}
	id, first, err := parseLogKey(logs.Key())
	if err != nil || id != g.ID {
		return err
	}
	if first != g.Start.Index+1 {
		return fmt.Errorf("%w: the log of group %d begins at %d, it should after %d",
			kv.ErrCorrupt, g.ID, first, g.Start.Index)
	}
	if !logs.SeekLT(afterGroup(g.ID)) {
		return logs.Error()
	}
	_, g.Last, err = parseLogKey(logs.Key())
	return err
}

// refuseOrphans returns an error if there are log entries without a group.
func (s *Store) refuseOrphans(logs *pebble.Iterator) error {
	for ok := logs.First(); ok; {
		id, _, err := parseLogKey(logs.Key())
		if err != nil {
			return err
		}
		if s.groups[id] == nil {
			return fmt.Errorf("%w: there are log entries of group %d, but no hard state", kv.ErrCorrupt, id)
		}
		ok = logs.SeekGE(afterGroup(id))
	}
	return logs.Error()
}
