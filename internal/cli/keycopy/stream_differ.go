package keycopy

import (
	"context"
	"errors"
	"iter"
	"math"
	"slices"
	"strconv"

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
	return errX == nil && errY == nil && x.Kind == rdb.Stream && y.Kind == rdb.Stream && slices.EqualFunc(buildOf(x), buildOf(y), sameWords)
}

// buildOf returns the commands that build a stream, as streamReader does.
func buildOf(v *rdb.Value) (build [][]string) {
	for e := range v.Entries() {
		build = append(build, BuildEntry(e))
	}
	// Servers forget the expired messages of producers at different times.
	return append(build, slices.DeleteFunc(BuildState(v.Stream()), isMessage)...)
}

// BuildEntry returns the command of Key.Build that adds an entry to a stream.
func BuildEntry(e rdb.StreamEntry) []string {
	words := []string{"XADD", formatID(e.ID)}
	for _, field := range e.Fields {
		words = append(words, string(field))
	}
	return words
}

// BuildState returns the commands of Key.Build that follow the entries of a stream.
func BuildState(s *rdb.StreamInfo) (build [][]string) {
	build = append(build, []string{"XSETID", formatID(s.Last), "ENTRIESADDED", strconv.FormatUint(s.Added, 10), "MAXDELETEDID", formatID(s.Deleted)})
	if p := s.Producers; p != nil {
		build = append(build, buildSettings(strconv.FormatUint(p.Seconds, 10), strconv.FormatUint(p.Each, 10))...)
		for m := range p.Messages {
			build = append(build, buildMessage(m))
		}
	}
	for _, g := range s.Groups {
		name := string(g.Name)
		build = append(build, []string{"XGROUP", "CREATE", name, formatID(g.Last), "ENTRIESREAD", strconv.FormatInt(g.Read, 10)})
		for i, c := range g.Consumers {
			if len(c.Name) > 0 || !slices.ContainsFunc(g.Pending, func(p rdb.Pending) bool { return p.Consumer == i }) { // as in streamReader.group
				build = append(build, []string{"XGROUP", "CREATECONSUMER", name, string(c.Name)})
			}
		}
		for _, p := range g.Pending {
			if p.Consumer < 0 || len(g.Consumers[p.Consumer].Name) == 0 && p.Delivered == 0 {
				build = append(build, buildReleased(name, formatID(p.ID), strconv.FormatUint(p.Deliveries, 10)))
				continue
			}
			build = append(build, []string{
				"XCLAIM", name, string(g.Consumers[p.Consumer].Name), "0", formatID(p.ID), "TIME", strconv.FormatInt(p.Delivered, 10),
				"RETRYCOUNT", strconv.FormatUint(p.Deliveries, 10), "FORCE", "JUSTID",
			})
		}
	}
	return build
}

// sameWords reports whether two commands build the same part of a stream. The time since a delivery does not matter. Older versions
// of Redis lack the counters at the end of XSETID and XGROUP.
func sameWords(a, b []string) bool {
	switch a[0] {
	case "XCLAIM":
		const idle = 5 // IDLE or TIME, and its value
		return len(a) == len(b) && slices.Equal(a[:idle], b[:idle]) && slices.Equal(a[idle+2:], b[idle+2:])
	case "XSETID", "XGROUP":
		n := min(len(a), len(b))
		return slices.Equal(a[:n], b[:n])
	}
	return slices.Equal(a, b)
}

// cursor goes through the commands that build a stream.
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

func (c *cursor) isEntry() bool {
	return len(c.words) > 0 && c.words[0] == "XADD" && c.words[1] != "MAXLEN"
}

// id returns the ID of an entry. Everything after the entries has the largest ID.
func (c *cursor) id() rdb.StreamID {
	if c.isEntry() {
		return parseID(c.words[1])
	}
	return rdb.StreamID{Time: math.MaxUint64, Number: math.MaxUint64}
}

// cursors returns a cursor before the first command for a key of each server. The caller calls stop after their use.
func (d *Differ) cursors(ctx context.Context, k *Key) (from, to *cursor, stop func()) {
	nextOfFrom, stopFrom := iter.Pull2(d.From.build(ctx, k))
	nextOfTo, stopTo := iter.Pull2(d.To.build(ctx, k))
	return &cursor{next: nextOfFrom}, &cursor{next: nextOfTo}, func() { stopFrom(); stopTo() }
}

// mergeStream reads a stream from both servers at the same time, and writes only the differences. It returns false if no command can
// do so; then the stream has to be written as a whole.
func (d *Differ) mergeStream(ctx context.Context, k *Key) (bool, error) {
	from, to, stop := d.cursors(ctx, k)
	defer stop()
	if err := errors.Join(from.advance(), to.advance()); err != nil {
		return false, err
	}
	if ok, err := d.mergeEntries(ctx, k, from, to); !ok || err != nil {
		return false, err
	}
	for !d.large.changed && (from.words != nil || to.words != nil) {
		d.large.changed = from.words == nil || to.words == nil || !sameWords(from.words, to.words)
		if err := errors.Join(from.advance(), to.advance()); err != nil {
			return false, err
		}
	}
	if !d.large.changed {
		return true, nil
	}
	return true, d.renewGroups(ctx, k)
}

// mergeEntries removes the entries that only To has, and adds the latest ones of From. It returns false if another entry is missing
// or differs, because XADD adds only at the end.
func (d *Differ) mergeEntries(ctx context.Context, k *Key, from, to *cursor) (bool, error) {
	if from.isEntry() && to.id().Compare(from.id()) < 0 { // From was trimmed
		d.large.changed = true
		if err := d.Writer.do(ctx, k, "XTRIM", k.Name, "MINID", from.words[1]); err != nil {
			return false, err
		}
		for to.id().Compare(from.id()) < 0 {
			if err := to.advance(); err != nil {
				return false, err
			}
		}
	}
	deleted, added := false, false
	for from.isEntry() || to.isEntry() {
		var err error
		if from.isEntry() {
			d.large.last = from.id()
		}
		switch order := from.id().Compare(to.id()); {
		case order > 0:
			deleted, d.large.changed = true, true
			err = errors.Join(d.Writer.do(ctx, k, "XDEL", k.Name, to.words[1]), to.advance())
		case order < 0:
			if to.isEntry() || to.words == nil {
				return false, nil
			}
			entry := &Key{Database: k.Database, Name: k.Name, Type: Stream, Build: [][]string{from.words}, More: true}
			if !added { // To may know a later ID, because From had added the entry while it was read
				if len(to.words) > 5 && from.id().Compare(parseID(to.words[5])) <= 0 {
					return false, nil // XSETID refuses an ID before the largest deleted one
				}
				entry.Build = [][]string{{"XSETID", before(from.words[1])}, from.words}
			}
			added, d.large.changed = true, true
			err = errors.Join(d.Writer.Write(ctx, entry), from.advance())
		case !slices.Equal(from.words, to.words):
			return false, nil
		default:
			err = errors.Join(from.advance(), to.advance())
		}
		if err != nil {
			return false, err
		}
	}
	return !deleted || !slices.Contains(from.words, "0-0"), nil // XSETID cannot reset the largest deleted ID to 0-0
}

// renewGroups writes the counters, the settings, the messages, the consumer groups and the pending entries of a stream again.
func (d *Differ) renewGroups(ctx context.Context, k *Key) error {
	to := streamReader{ask: d.To.Ask, key: *k}
	groups, err := to.describe(ctx, "XINFO", "GROUPS", k.Name)
	if err != nil && !errors.Is(err, errGone) {
		return err
	}
	for _, g := range groups {
		if err := d.Writer.do(ctx, k, "XGROUP", "DESTROY", k.Name, g["name"]); err != nil {
			return err
		}
	}
	from := streamReader{ask: d.From.Ask, key: *k, count: firstElements, yield: func(k *Key) error { return d.Writer.Write(ctx, k) }}
	from.key.More, from.key.Elements, from.last = true, nil, d.large.last
	if err = d.resetSettings(ctx, &from, &to); err == nil {
		err = from.state(ctx)
	}
	if errors.Is(err, errGone) {
		return nil
	}
	return err
}

// resetSettings gives a stream the default settings for its producers if only From has them, because no command of Key.Build does that.
func (d *Differ) resetSettings(ctx context.Context, from, to *streamReader) error {
	if has, err := to.hasSettings(ctx); !has || err != nil {
		return err
	}
	if has, err := from.hasSettings(ctx); has || err != nil {
		return err
	}
	defaults := rdb.NewProducers()
	return d.Writer.do(ctx, &to.key, "XCFGSET", to.key.Name,
		"IDMP-DURATION", strconv.FormatUint(defaults.Seconds, 10), "IDMP-MAXSIZE", strconv.FormatUint(defaults.Each, 10))
}

// hasSettings reports whether the stream has other settings for its producers than the defaults. One that is gone has none.
func (s *streamReader) hasSettings(ctx context.Context) (bool, error) {
	all, err := s.describe(ctx, "XINFO", "STREAM", s.key.Name)
	if errors.Is(err, errGone) {
		return false, nil
	}
	return err == nil && buildSettings(all[0]["idmp-duration"], all[0]["idmp-maxsize"]) != nil, err
}

// build yields the commands that build the stream or the filter with the name and the type of a key, or an error. It leaves the messages of
// producers out, as buildOf does. The error is errGone if a filter is not read to its end.
func (r *Reader) build(ctx context.Context, of *Key) iter.Seq2[[]string, error] {
	return func(yield func([]string, error) bool) {
		all, err := r.describe(ctx, []string{of.Name})
		changed, refused := len(all) != 1 || all[0].key.Type != of.Type, false
		if err == nil && !changed {
			all[0].plain = true
			changed, err = r.readBuild(ctx, &all[0], func(k *Key) error {
				refused = k.Refused != nil
				for _, words := range k.Build {
					if !yield(words, nil) {
						return ErrSkip
					}
				}
				return nil
			})
		}
		if err == nil && (changed || refused) {
			err = errGone
		}
		if err != nil {
			yield(nil, err)
		}
	}
}
