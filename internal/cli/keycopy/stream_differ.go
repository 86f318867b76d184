package keycopy

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// maxPayload bounds the uncompressed size of a payload that is compared. Larger ones count as different.
const maxPayload = 64 << 20

// samePayload reports whether two payloads of DUMP hold equal streams. The same stream has several payloads.
func samePayload(a, b string) bool {
	if a == b {
		return true
	}
	x, errX := rdb.Parse([]byte(a), maxPayload)
	y, errY := rdb.Parse([]byte(b), maxPayload)
	if errX != nil || errY != nil || x.Kind != rdb.Stream || y.Kind != rdb.Stream {
		return false
	}
	return sameState(y.Stream(), x.Stream()) && slices.EqualFunc(entriesOf(x), entriesOf(y), slices.Equal)
}

func entriesOf(v *rdb.Value) (build [][]string) {
	for e := range v.Entries() {
		build = append(build, BuildEntry(e))
	}
	return build
}

// sameState reports whether a stream has the wanted state, but for minor changes.
func sameState(have, want *rdb.StreamInfo) bool {
	same := have.Last == want.Last && have.Deleted == want.Deleted && have.Added == want.Added
	eachChange(have, want, func(c change) { same = same && c.minor })
	return same
}

// cursor goes through the commands that build a stream or a sketch.
type cursor struct {
	words []string // the present command; nil at the end
	// cutShort is set if the commands have ended early, because the key was deleted or replaced, or cannot be read.
	cutShort bool
	next     func() ([]string, error, bool)
}

func (c *cursor) advance() (err error) {
	c.words, err, _ = c.next() // words is nil at the end
	if errors.Is(err, errGone) {
		c.cutShort = true
		return nil
	}
	return err
}

// mergeStream reads a stream from both servers at the same time, and writes only the differences. It returns false if no command can
// do so; then the stream has to be written as a whole.
func (d *Differ) mergeStream(ctx context.Context, k *Key) (merged bool, err error) {
	from, err := k.stream, nil
	if from == nil {
		from, err = d.From.findStream(ctx, k.Name)
	}
	var to *largeStream
	if err == nil {
		to, err = d.To.findStream(ctx, k.Name)
	}
	if err == nil {
		merged, err = d.merge(ctx, k, from, to)
	}
	if errors.Is(err, errGone) {
		return false, nil
	}
	return merged, err
}

// findStream is like openStream for a name.
func (r *Reader) findStream(ctx context.Context, name string) (*largeStream, error) {
	all, err := r.describe(ctx, []string{name})
	if err != nil {
		return nil, err
	}
	if len(all) != 1 || all[0].key.Type != Stream {
		return nil, errGone
	}
	return r.openStream(ctx, &all[0])
}

func (d *Differ) merge(ctx context.Context, k *Key, from, to *largeStream) (bool, error) {
	have, want := to.state, *from.state
	write := func(words []string) error {
		return d.Writer.Write(ctx, &Key{Database: k.Database, Name: k.Name, Type: Stream, Build: [][]string{words}, More: true})
	}
	b := &StreamBuilder{Add: write, Referenced: Referenced(&want), inPlace: true, uncounted: from.uncounted || to.uncounted}
	if b.uncounted {
		want.Added, want.Deleted = have.Added, have.Deleted
	}
	if want.Deleted == (rdb.StreamID{}) && slices.Contains(b.Referenced, have.Deleted) { // the deletion of its placeholder has set it
		want.Deleted = have.Deleted
	}
	// XSETID cannot reset the highest deleted ID to 0-0, and Redis refuses a last ID below that one.
	keepsNone := want.Deleted == rdb.StreamID{} && !b.uncounted
	if keepsNone && have.Deleted != want.Deleted || have.Last.Compare(want.Last) > 0 {
		return false, nil
	}
	if from.key.LostMessages == nil && k.LostMessages == nil && knowsMore(producersOf(have), producersOf(&want), to.now()) {
		return false, nil
	}
	added, ok, err := mergeEntries(ctx, b, from, to)
	d.large.changed = d.large.changed || added
	if !ok || err != nil || keepsNone && len(b.deleted) > 0 {
		return false, err
	}
	eachChange(have, &want, func(c change) { ok = ok && (!b.lacks(c.entry) || c.minor && c.entry.Compare(have.Last) <= 0) })
	if !ok {
		return false, nil
	}
	if k.LostMessages != nil {
		d.Writer.lose(k.Name, k.LostMessages)
	}
	differs := added || b.surplus > 0 || !sameState(have, &want)
	if d.large.changed = d.large.changed || differs; differs {
		b.setCounters(&want)
	}
	eachChange(have, &want, func(c change) {
		// Without its entry, XCLAIM would drop a pending entry. A message is refused then, which the Writer reports.
		if !b.lacks(c.entry) || differs && isMessage(c.words) && to.key.LostMessages == nil {
			b.add(c.words...)
		}
	})
	if differs {
		b.removeSurplus(&want)
	}
	return true, b.err
}

// mergeEntries passes the entries of both streams to a builder, which adds the latest ones. ok is false if another entry is missing or
// differs, because XADD adds only at the end.
func mergeEntries(ctx context.Context, b *StreamBuilder, from, to *largeStream) (added, ok bool, err error) {
	next, stop := iter.Pull2(to.entries(ctx))
	defer stop()
	old := cursor{next: next}
	err = old.advance()
	dropBefore := func(words []string) {
		for err == nil && old.words != nil && (words == nil || parseID(old.words[1]).Compare(parseID(words[1])) < 0) {
			b.drop(parseID(old.words[1]))
			err = old.advance()
		}
	}
	for words, unread := range from.entries(ctx) {
		if err = errors.Join(err, unread); err == nil {
			dropBefore(words)
		}
		switch {
		case err != nil || old.cutShort:
			return added, false, err
		case slices.Equal(words, old.words):
			b.keep(parseID(words[1]))
			err = old.advance()
		case parseID(words[1]).Compare(to.state.Last) <= 0:
			return added, false, nil
		default:
			added, err = true, b.Entry(words)
		}
	}
	dropBefore(nil)
	b.endEntries()
	return added, !old.cutShort, err
}
