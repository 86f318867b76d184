package keycopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// Differ makes the keys of a server equal to those of another one. It compares them first and writes only differences: a small key
// as a whole, the elements of a large set, hash or sorted set that differ, and the ends of a large list. If a list differs between
// them, it is written as a whole. To a large stream it adds the latest entries, and it changes the groups and
// removes entries; if that is not enough, it writes the stream as a whole. Of a Bitmap or a large sketch it writes the bytes that differ.
type Differ struct {
	// From has the keys. To is the server to which Writer writes. Both read the same database.
	From, To *Reader
	Writer   *Writer
	// Copied has the keys that were copied earlier. Only these are deleted, unless it has NoKeys.
	Copied *Copied
	// Same is called for each key that was equal already.
	Same func()
	// Replaced is called for each key that To has with another value or expiry. It may be nil.
	Replaced func(name string)
	// Added is called for each key that To lacks, and Removed for each one that is deleted there. They may be nil.
	Added, Removed func(name string)
	// Written is called with the expiry of each small key that differed. It may be nil.
	Written func(expiresAt int64)
	// Unsure is called for each key that may come to differ without a notification of From: a stream, because consumers change it
	// silently, a sketch, and a large list of which Renew has compared only the ends. It is also called for a document
	// whose copy may have rounded numbers. It may be nil.
	Unsure func(*Key)
	// Changes holds the changes of some keys since To was equal to From. It may be nil. From must not change meanwhile.
	Changes map[string]Change

	small []*Key // keys of a single part that wait for their comparison
	bytes int    // the size of their elements
	large *large // the key of several parts that is being compared
	quick bool   // compare only the ends of large lists, see Renew

	// These are for Incomplete, and may be nil.
	merged func(*Key)       // is called for each key that is changed in place
	isDue  func(int64) bool // fields of a large hash with such an expiry are not compared
}

// Add compares a key of From, or the next part of a large one, now or in a later call. The caller must not change the key. Add
// returns ErrSkip if it does not need the other parts.
func (d *Differ) Add(ctx context.Context, k *Key) error {
	if !k.More {
		d.note(k)
		if err := d.finish(ctx); err != nil {
			return err
		}
	}
	if k.isLarge() {
		return d.part(ctx, k)
	}
	d.small = append(d.small, k)
	for _, e := range k.Elements {
		d.bytes += len(e)
	}
	if len(d.small) >= scanCount || d.bytes >= batchBytes {
		return d.compare(ctx)
	}
	return nil
}

// isLarge reports whether a key takes several commands, and so is changed in place.
func (k *Key) isLarge() bool { return k.More || k.Partial || k.needsChunks() }

func (d *Differ) note(k *Key) {
	isSketch := k.Type.family() == Filter && k.Refused == nil
	if d.Unsure != nil && (k.Type == Stream || isSketch || k.Type == List && k.Partial && d.quick || k.LongNumber() != "") {
		d.Unsure(k)
	}
}

// Flush compares the keys that are left, and writes all differences.
func (d *Differ) Flush(ctx context.Context) error {
	if err := d.finish(ctx); err != nil {
		return err
	}
	if err := d.compare(ctx); err != nil {
		return err
	}
	return d.Writer.Flush(ctx)
}

// Renew copies the keys with these names, which have changed. It deletes copied keys that From does not have any more. Of a large list
// it compares only the ends, so that its time does not depend on the length. Add finds the other differences.
func (d *Differ) Renew(ctx context.Context, names []string) error {
	d.quick = true
	defer func() { d.quick = false }()
	gone := make(map[string]bool, len(names))
	for _, name := range names {
		gone[name] = true
	}
	err := d.From.readAll(ctx, slices.Clone(names), func(k *Key) error {
		delete(gone, k.Name)
		if k.isLarge() {
			return d.Add(ctx, k)
		}
		d.note(k)
		if err := d.finish(ctx); err != nil {
			return err
		}
		return d.Writer.Write(ctx, k) // without a comparison
	})
	if err != nil {
		return err
	}
	if err := d.finish(ctx); err != nil {
		return err
	}
	copied := slices.Sorted(maps.Keys(gone))
	if !d.Copied.NoKeys {
		if copied, err = d.Copied.Contains(ctx, d.From.Database, copied); err != nil {
			return err
		}
	}
	_, err = d.remove(ctx, copied)
	return err
}

// RemoveGone deletes those of these copied keys that From does not have any more. It returns how many of them To still had.
func (d *Differ) RemoveGone(ctx context.Context, names []string) (int, error) {
	_, gone, err := exist(ctx, d.From.Ask, names)
	if err != nil {
		return 0, err
	}
	return d.remove(ctx, gone)
}

// exist divides names into those of existing keys and others. It leaves out names that the server refuses,
// such as overlong ones.
func exist(ctx context.Context, ask Ask, names []string) (there, gone []string, err error) {
	if len(names) == 0 {
		return nil, nil, nil
	}
	exists := make([][]any, len(names))
	for i, name := range names {
		exists[i] = []any{"EXISTS", name}
	}
	replies, err := ask(ctx, exists)
	if err != nil {
		return nil, nil, err
	}
	for i, reply := range replies {
		err := problem(reply)
		switch {
		case err != nil && !isRefusal(err):
			return nil, nil, fmt.Errorf("key %q: answer to EXISTS: %w", names[i], err)
		case err != nil:
		case reply == int64(0):
			gone = append(gone, names[i])
		default:
			there = append(there, names[i])
		}
	}
	return there, gone, nil
}

// remove deletes copied keys and forgets them. It returns how many of them To still had. A copy that was interrupted may have left names
// that To refuses.
func (d *Differ) remove(ctx context.Context, names []string) (int, error) {
	if err := d.Writer.Flush(ctx); err != nil {
		return 0, err
	}
	there, _, err := exist(ctx, d.To.Ask, names)
	if err != nil {
		return 0, err
	}
	for _, name := range there {
		if d.Removed != nil {
			d.Removed(name)
		}
		if err := d.Writer.do(ctx, &Key{Database: d.From.Database, Name: name}, "DEL", name); err != nil {
			return 0, err
		}
	}
	if err := d.Writer.Flush(ctx); err != nil {
		return 0, err
	}
	return len(there), d.Copied.Remove(ctx, d.From.Database, names)
}

// compare compares the small keys.
func (d *Differ) compare(ctx context.Context) error {
	if err := d.Writer.Flush(ctx); err != nil { // the earlier commands may be for the same keys
		return err
	}
	names, keys := make([]string, len(d.small)), make(map[string]*Key, len(d.small))
	for i, k := range d.small {
		names[i], keys[k.Name] = k.Name, k
	}
	several, equal := map[string]bool{}, map[string]bool{} // several has the keys of which To returns several parts
	err := d.To.readAll(ctx, names, func(other *Key) error {
		if other.More || other.Partial {
			several[other.Name] = true
			return ErrSkip
		}
		equal[other.Name] = d.same(keys[other.Name], other)
		return nil
	})
	if err != nil {
		return err
	}
	var same []string
	for _, k := range d.small {
		if several[k.Name] {
			if equal[k.Name], err = d.sameInParts(ctx, k); err != nil {
				return err
			}
		}
		if equal[k.Name] {
			same = append(same, k.Name)
			d.Same()
			continue
		}
		if d.Written != nil {
			d.Written(k.ExpiresAt)
		}
		_, found := equal[k.Name]
		d.noteDifferent(k.Name, found)
		if err := d.Writer.Write(ctx, k); err != nil {
			return err
		}
	}
	clear(d.small)
	d.small, d.bytes = d.small[:0], 0
	return d.Copied.Adopt(ctx, d.From.Database, same)
}

// sameInParts compares a small key of which To returns several parts. It may be equal, because servers divide values in different ways.
func (d *Differ) sameInParts(ctx context.Context, k *Key) (same bool, err error) {
	dry := d.dry()
	dry.Same = func() { same = true }
	if err = dry.part(ctx, k); err == nil || errors.Is(err, ErrSkip) {
		err = dry.finish(ctx)
	}
	return same, err
}

// noteDifferent calls Replaced if To has a key, and otherwise Added.
func (d *Differ) noteDifferent(name string, found bool) {
	switch {
	case found && d.Replaced != nil:
		d.Replaced(name)
	case !found && d.Added != nil:
		d.Added(name)
	}
}

// same reports whether two keys have equal values and expiries.
func (d *Differ) same(a, b *Key) bool {
	if a.Refused != nil || a.Type != b.Type || !d.sameExpiry(a.ExpiresAt, b.ExpiresAt) {
		return false
	}
	if !maps.Equal(a.FieldExpiresAt, b.FieldExpiresAt) {
		return false
	}
	if a.Type == Stream {
		return samePayload(a.Elements[0], b.Elements[0])
	}
	if a.Type.family() == Filter {
		return b.Refused == nil && sameFilters(a, b)
	}
	if a.Type == rdb.JSONType {
		return sameDocument(a, b)
	}
	return slices.Equal(ordered(a), ordered(b))
}

// ordered returns the elements in an order that depends only on the value.
func ordered(k *Key) []string {
	switch k.Type {
	case Set:
		return slices.Sorted(slices.Values(k.Elements))
	case Hash, SortedSet:
		pairs := slices.Collect(slices.Chunk(slices.Clone(k.Elements), 2))
		for _, p := range pairs {
			if k.Type == SortedSet {
				p[1] = number(p[1])
			}
		}
		slices.SortFunc(pairs, slices.Compare)
		return slices.Concat(pairs...)
	}
	return k.Elements
}

// number returns a score in one notation, because servers write it in several ways.
func number(score string) string {
	f, _ := strconv.ParseFloat(score, 64)
	if f == 0 {
		return "0" // also for -0, which Quord stores as 0
	}
	return strconv.FormatFloat(f, 'g', -1, 64)
}
