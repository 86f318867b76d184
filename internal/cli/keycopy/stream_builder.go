package keycopy

import (
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// A pending entry and the message of a producer outlast their entry, which may be trimmed or deleted. But XCLAIM, XNACK and XIDMPRECORD take
// only an entry that exists. So a large stream is built with a placeholder for each such entry, and these are removed at the end.

// StreamBuilder turns the entries of a stream, and then its state, into the commands of Key.Build.
type StreamBuilder struct {
	// Add takes each command. After an error it is not called again, and the methods return that error.
	Add func(words []string) error
	// Referenced is the result of the function of that name. The builder consumes it.
	Referenced []rdb.StreamID

	err error
	// uncounted is set if one of the servers is a Redis before 7, which has only the last ID.
	uncounted bool
	// inPlace is set if the target has the stream, which clients may read. absent then gets the IDs that would need a placeholder.
	inPlace bool
	absent  []rdb.StreamID

	kept, surplus uint64       // the entries of the target that stay, and the others
	top           rdb.StreamID // of all these
	// The surplus entries before the first kept one are trimmed in steps. cuts has the last ID of each. The others are deleted.
	cuts, deleted []rdb.StreamID
}

// Referenced returns the IDs of the pending entries and of the messages of a stream, in ascending order.
func Referenced(s *rdb.StreamInfo) (ids []rdb.StreamID) {
	for _, g := range s.Groups {
		for _, p := range g.Pending {
			ids = append(ids, p.ID)
		}
	}
	for m := range producersOf(s).Messages {
		ids = append(ids, m.ID)
	}
	slices.SortFunc(ids, rdb.StreamID.Compare)
	return slices.Compact(ids)
}

// BuildEntry returns the command of Key.Build that adds an entry to a stream.
func BuildEntry(e rdb.StreamEntry) []string {
	words := []string{"XADD", formatID(e.ID)}
	for _, field := range e.Fields {
		words = append(words, string(field))
	}
	return words
}

func (b *StreamBuilder) add(words ...string) {
	if b.err == nil {
		b.err = b.Add(words)
	}
}

// Entry adds the next entry. words is a result of BuildEntry.
func (b *StreamBuilder) Entry(words []string) error {
	b.keep(parseID(words[1]))
	b.add(words...)
	return b.err
}

// keep notes the next entry, which the target has or gets.
func (b *StreamBuilder) keep(id rdb.StreamID) {
	b.reach(id)
	b.kept++
}

// drop notes the next entry, which only the target has.
func (b *StreamBuilder) drop(id rdb.StreamID) {
	b.reach(id)
	switch {
	case b.kept > 0:
		b.deleted = append(b.deleted, id)
	case b.surplus%partElements == 0:
		b.cuts = append(b.cuts, id)
	default:
		b.cuts[len(b.cuts)-1] = id
	}
	b.surplus++
}

// reach handles the referenced IDs up to that of an entry of the target.
func (b *StreamBuilder) reach(id rdb.StreamID) {
	for len(b.Referenced) > 0 && b.Referenced[0].Compare(id) < 0 {
		b.fill()
	}
	if len(b.Referenced) > 0 && b.Referenced[0] == id {
		b.Referenced = b.Referenced[1:]
	}
	b.top = id
}

// fill adds a placeholder for the next referenced ID, or notes that the target lacks that entry.
func (b *StreamBuilder) fill() {
	id := b.Referenced[0]
	if b.inPlace {
		b.absent, b.Referenced = append(b.absent, id), b.Referenced[1:]
		return
	}
	b.drop(id)
	b.add("XADD", formatID(id), "", "")
}

// endEntries handles the referenced IDs after the last entry.
func (b *StreamBuilder) endEntries() {
	for len(b.Referenced) > 0 {
		b.fill()
	}
}

// lacks reports whether the target has no entry with a referenced ID.
func (b *StreamBuilder) lacks(id rdb.StreamID) bool {
	_, found := slices.BinarySearchFunc(b.absent, id, rdb.StreamID.Compare)
	return found
}

// End adds the state of the stream after its last entry.
func (b *StreamBuilder) End(s *rdb.StreamInfo) error {
	b.endEntries()
	if b.kept+b.surplus == 0 {
		b.add("XADD", "MAXLEN", "0", "0-1", "", "")
	}
	b.setCounters(s)
	eachChange(new(rdb.StreamInfo), s, func(c change) { b.add(c.words...) })
	b.removeSurplus(s)
	return b.err
}

// setCounters sets the counters, as far as the surplus entries allow it. Redis 8 needs them before the groups.
func (b *StreamBuilder) setCounters(s *rdb.StreamInfo) {
	last := slices.MaxFunc([]rdb.StreamID{s.Last, s.Deleted, b.top}, rdb.StreamID.Compare)
	if b.uncounted {
		b.add("XSETID", formatID(last))
		return
	}
	added := max(s.Added, b.kept+b.surplus)
	b.add("XSETID", formatID(last), "ENTRIESADDED", strconv.FormatUint(added, 10), "MAXDELETEDID", formatID(s.Deleted))
}

// removeSurplus removes the surplus entries, and then corrects the counters.
func (b *StreamBuilder) removeSurplus(s *rdb.StreamInfo) {
	for i, id := range b.cuts {
		if b.kept == 0 && i == len(b.cuts)-1 { // the highest ID has no next one
			b.add("XTRIM", "MAXLEN", "0")
		} else {
			b.add("XTRIM", "MINID", after(formatID(id)))
		}
	}
	for ids := range slices.Chunk(b.deleted, partElements) {
		words := []string{"XDEL"}
		for _, id := range ids {
			words = append(words, formatID(id))
		}
		b.add(words...)
	}
	if b.surplus > 0 {
		b.surplus, b.top = 0, rdb.StreamID{}
		b.setCounters(s)
	}
	if s.Last.Compare(s.Deleted) < 0 { // Quord allows that, but not in one command
		b.add("XSETID", formatID(s.Last))
	}
}
