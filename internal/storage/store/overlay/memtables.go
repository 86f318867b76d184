package overlay

import (
	"slices"

	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/store/leaves"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// memtables is the list of memtables above Pebble, newest first. The list is immutable; changes replace it.
type memtables []*memtable

// get returns the value of key after the Write with this number, or nil if the key was deleted. ok is false if no
// memtable has a change of the key.
func (ls memtables) get(key []byte, number uint64) (value []byte, ok bool) {
	for _, l := range ls {
		if value, ok = l.get(key, number); ok {
			return value, true
		}
	}
	return nil, false
}

// getAt returns the value of key at version; see memtable.getAt.
func (ls memtables) getAt(version uint64, key []byte) (value []byte, ok bool, err error) {
	for _, l := range ls {
		if value, ok, err = l.getAt(version, key); ok || err != nil {
			return value, ok, err
		}
	}
	return nil, false, nil
}

// Changes iterates over the changed keys of all memtables in a range, in order.
type Changes struct {
	direction memkey.Direction
	cursors   []cursor // one for each layer, newest first
}

// MaxHidden is the number of deleted keys after which a scan looks for the end of the deleted range. That takes longer than a few
// steps, but the range of a deleted collection may have millions of keys.
const MaxHidden = 16

// Next returns the next changed key and its value, or nil as value if the key was deleted.
func (c *Changes) Next() (key string, value []byte, ok bool) {
	for passed := 0; ; passed++ {
		if passed >= MaxHidden && c.direction == memkey.Ascending {
			c.pass(key)
			passed = 0
		}
		from := -1
		for i := range c.cursors {
			if cur := &c.cursors[i]; cur.ok && (from < 0 || c.direction.Before(cur.key, key)) {
				from, key, value = i, cur.key, cur.value
			}
		}
		if from < 0 {
			return "", nil, false
		}
		for i := from; i < len(c.cursors); i++ {
			if cur := &c.cursors[i]; cur.ok && cur.key == key {
				cur.next()
			}
		}
		if !hidden(c.cursors[:from], key) {
			return key, value, true
		}
	}
}

// pass moves the cursors past the deleted range that hides key, as far as it hides their keys too.
func (c *Changes) pass(key string) {
	for i := range c.cursors {
		if r := memkey.RangeOf(c.cursors[i].ranges, key); r != nil {
			for j := i + 1; j < len(c.cursors); j++ {
				c.cursors[j].pass(r.Upper)
			}
			return
		}
	}
}

// Hides reports whether a DeleteRange deleted a key that no memtable has changed since.
func (c *Changes) Hides(key []byte) bool { return hidden(c.cursors, string(key)) }

// HiddenUntil returns the upper bound of a deleted range that hides key in Pebble. ok is false if there is none.
func (c *Changes) HiddenUntil(key []byte) (upper string, ok bool) {
	for i := range c.cursors {
		if r := memkey.RangeOf(c.cursors[i].ranges, string(key)); r != nil {
			return r.Upper, true
		}
	}
	return "", false
}

// hidden reports whether one of the cursors' memtables deletes a range that contains key.
func hidden(newer []cursor, key string) bool {
	for i := range newer {
		if memkey.Within(newer[i].ranges, key) {
			return true
		}
	}
	return false
}

// bytes returns about how much memory the changes take.
func (ls memtables) bytes() (n int64) {
	for _, l := range ls {
		n += l.bytes.Load()
	}
	return n
}

// batchBytes returns about how many bytes a batch with all changes of the memtables has.
func (ls memtables) batchBytes() int64 {
	n := ls.bytes()
	for _, l := range ls {
		n -= (ItemCost - OpOverhead) * l.len()
	}
	return n
}

// OpOverhead is about the size of an operation in a batch without its key and value, in bytes.
const OpOverhead = 10

// cursor iterates over the changed keys of one memtable, as of the Write with its number. That Write is pinned, so changes
// since then do not affect the result: the memtable keeps the older changes, and the cursor skips later ones.
//
// It reads a few changes at a time while it holds the lock of a bucket. A copy of the bucket would be simpler, but then
// the next Writes would have to copy most of its nodes.
type cursor struct {
	key    string
	value  []byte
	ok     bool
	ranges []memkey.Range

	direction memkey.Direction
	// lower and upper are the bounds of the keys that were not looked at yet. If after is set, lower is not one of them.
	lower, upper string
	bounded      bool
	after        bool
	number       uint64 // number of the last Write that it shows
	table        *memtable
	listed       []uint32 // the next buckets in order
	first, last  uint32   // the buckets after these, if more is set
	more         bool
	window       uint32 // the number of neighbouring buckets that list looks up next

	bucket uint32   // the current bucket
	inside bool     // the bucket may have keys that were not looked at yet
	read   []change // the next changes
	buffer []change // the space for read
	limit  int      // the maximum number of keys that fill looks at
	below  bool     // all keys of the bucket are below upper

	runs *runCursor // nil for a memtable without runs
	// residents takes the place of all other fields in the cursor of a window. That is the top layer, so no range hides its keys.
	residents *leaves.Cursor
}

// change is a key with its value, or nil if the key was deleted.
type change struct {
	key   string
	value []byte
	make  func(key, recipe []byte) []byte // not nil if value is a recipe
	item  *item                           // only during fill
}

// A memtable may have tens of thousands of buckets, and most scans end early. So a cursor looks up firstWindow neighbouring buckets first,
// and then windowGrowth times as many each time.
const firstWindow, windowGrowth = memtableShards, 16

func (c *cursor) begin(l *memtable, d memkey.Direction, lower, upper []byte, number uint64) {
	*c = cursor{direction: d, number: number, lower: string(lower), upper: string(upper), bounded: len(upper) > 0, table: l}
	if l.runs != nil {
		c.runs = &runCursor{runs: l.runs, index: len(l.runs)}
		if d == memkey.Ascending {
			c.runs.seek(lower)
		} else if c.bounded {
			c.runs.seek(upper)
		}
		c.next()
		return
	}
	c.ranges = l.tombstones.between(c.lower, c.upper, c.bounded, number)
	c.first, c.last = bucketRange(lower, upper)
	c.more = c.first <= c.last
	c.window = firstWindow
	c.limit = minRead
	c.next()
}

// list lists the next buckets in order.
func (c *cursor) list() {
	first, last := c.first, c.last
	c.more = last-first >= c.window
	switch {
	case c.more && c.direction == memkey.Ascending:
		last = first + c.window - 1
		c.first = last + 1
	case c.more:
		first = last - c.window + 1
		c.last = first - 1
	}
	c.window *= windowGrowth
	c.table.buckets(first, last, func(_ *memtableShard, id uint32) {
		if len(c.listed) == 1 { // the elements of a collection are in one bucket, but keys in many
			c.listed = slices.Grow(c.listed, firstWindow)
		}
		c.listed = append(c.listed, id)
	})
	if c.direction == memkey.Descending {
		slices.Reverse(c.listed)
	}
}

// next moves to the next change.
func (c *cursor) next() {
	if c.residents != nil {
		var key []byte
		key, c.value, c.ok = c.residents.Next()
		c.key = memkey.String(key) // it does not change any more
		return
	}
	if c.runs != nil {
		c.nextOfRuns()
		return
	}
	for len(c.read) == 0 {
		if !c.inside && !c.enter() {
			c.ok = false
			return
		}
		c.fill()
	}
	c.ok, c.key, c.value = true, c.read[0].key, c.read[0].value
	if makeValue := c.read[0].make; makeValue != nil {
		c.value = makeValue(memkey.Bytes(c.key), c.value)
	}
	c.read = c.read[1:]
}

func (c *cursor) nextOfRuns() {
	var key []byte
	if c.direction == memkey.Ascending {
		key, c.value, c.ok = c.runs.next(c.number)
	} else {
		key, c.value, c.ok = c.runs.previous(c.number)
	}
	c.key = memkey.String(key) // it does not change any more
	c.ok = c.ok && (c.direction == memkey.Descending || !c.bounded || c.key < c.upper) && (c.direction == memkey.Ascending || c.key >= c.lower)
}

// pass moves an ascending cursor to the first change whose key is not before key.
func (c *cursor) pass(key string) {
	if !c.ok || c.key >= key {
		return
	}
	if c.runs != nil {
		c.runs.seek([]byte(key))
		c.next()
		return
	}
	for len(c.read) > 0 && c.read[0].key < key {
		c.read = c.read[1:]
	}
	if c.lower < key {
		c.lower, c.after = key, false
	}
	c.next()
}

// enter moves to the next bucket. It returns false if there is none.
func (c *cursor) enter() bool {
	for len(c.listed) == 0 && c.more {
		c.list()
	}
	if len(c.listed) == 0 {
		return false
	}
	c.bucket, c.listed, c.inside = c.listed[0], c.listed[1:], true
	return true
}

// Most scans end early, so a cursor looks at minRead keys first, and then at more and more.
const minRead, maxRead = 16, 256

// fill reads the next changes of the bucket.
func (c *cursor) fill() {
	if c.buffer == nil {
		c.buffer = make([]change, 0, minRead)
	}
	c.read, c.inside, c.below = c.buffer[:0], false, !c.bounded || c.bucket < memkey.Bucket(c.upper)
	s := c.table.shard(c.bucket)
	s.mu.RLock()
	if s.waiting(c.bucket) > 0 { // keys that arrive from now on are newer than the cursor
		s.mu.RUnlock()
		s.sort(c.bucket)
		s.mu.RLock()
	}
	defer s.mu.RUnlock()
	b := s.buckets[c.bucket]
	switch {
	case b == nil || b.sorted == nil:
	case c.direction == memkey.Ascending && c.bucket > memkey.Bucket(c.lower):
		b.sorted.Scan(c.visit)
	case c.direction == memkey.Ascending:
		b.sorted.Ascend(c.lower, c.visit)
	case c.bounded:
		b.sorted.Descend(c.upper, c.visit)
	default:
		b.sorted.Reverse(c.visit)
	}
	c.buffer = c.read
	c.load(s)
	if c.inside {
		c.limit = min(2*c.limit, maxRead)
	}
}

// visit notes the item of the next key. It returns false if fill must not look at more keys. Items and keys are scattered over the memory,
// so it reads them only if it must, and the processor fetches many at once.
func (c *cursor) visit(key string, it *item) bool {
	first := len(c.read) == 0
	switch {
	case c.direction == memkey.Ascending && first && c.after && key == c.lower, c.direction == memkey.Descending && !c.below && key >= c.upper:
		return true // the search starts at the bound itself
	case c.direction == memkey.Ascending && !c.below && key >= c.upper, c.direction == memkey.Descending && key < c.lower:
		return false
	case len(c.read) == c.limit:
		c.inside = true
		return false
	}
	prefetch.Value(it)
	c.read = append(c.read, change{key: key, item: it}) // the item's own key may lie beside a long value, far from the others
	return true
}

// load replaces the items that visit has noted with their changes, and moves the bounds past them. The caller holds the lock of the shard.
func (c *cursor) load(s *memtableShard) {
	noted := c.read
	if len(noted) == 0 {
		return
	}
	if last := noted[len(noted)-1].key; c.direction == memkey.Ascending {
		c.lower, c.after = last, true
	} else {
		c.upper, c.bounded = last, true
	}
	c.read = noted[:0]
	for i := range noted {
		key, it := noted[i].key, noted[i].item.at(c.number)
		if it == nil {
			continue
		}
		prefetch.String(key)
		next := change{key: key, value: it.value}
		if it.recipe {
			next.make = s.make
		}
		c.read = append(c.read, next)
	}
}

// DeletedRanges returns the deleted ranges of each memtable. The caller has not called Next yet.
func (c *Changes) DeletedRanges() [][]memkey.Range {
	deleted := make([][]memkey.Range, len(c.cursors))
	for i := range c.cursors {
		deleted[i] = c.cursors[i].ranges
	}
	return deleted
}
