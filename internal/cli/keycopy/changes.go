package keycopy

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/redis/record"
)

// Change names the elements of a set, hash or sorted set that have changed since its last copy. Besides, the key may have another expiry, and
// a sorted set may have lost other members. The zero value means that the whole key may differ.
type Change struct {
	elements map[string]struct{}
}

// Changes collects the changes of keys from the commands of a cluster's history.
type Changes struct {
	// Keys holds the changed keys by database.
	Keys [record.Databases]map[string]Change
	// Count is their number.
	Count int

	bytes int // of the names of elements
}

// maxChangeBytes bounds the names of elements in a Changes. Beyond it, further keys are compared as a whole.
const maxChangeBytes = 32 << 20

// naming tells where a command names its elements: every step-th word, from the last one but skip back to the word first. That may include
// an option, which costs only a needless lookup. A command with the step 0 names none.
type naming struct{ first, step, skip int }

// namings has the commands that a Change can describe.
var namings = map[string]naming{
	"sadd": {2, 1, 0}, "srem": {2, 1, 0},
	"hset": {2, 2, 1}, "hmset": {2, 2, 1}, "hdel": {2, 1, 0}, "hpexpireat": {5, 1, 0}, "hpersist": {4, 1, 0},
	"zadd": {3, 2, 0}, "zincrby": {3, 1, 0}, "geoadd": {4, 3, 0}, "zrem": {2, 1, 0},
	"zpopmin": {}, "zpopmax": {}, "zremrangebyscore": {}, "zremrangebyrank": {}, "zremrangebylex": {},
	"pexpireat": {}, "persist": {},
}

// Note adds a command with its keys.
func (c *Changes) Note(database int, command, keys [][]byte) {
	n, describes := namings[string(bytes.ToLower(command[0]))]
	for _, key := range keys {
		change, noted := c.Keys[database][string(key)]
		if !describes || noted && change.elements == nil || !c.addElements(&change, command, n) {
			change = Change{}
		}
		c.Set(database, string(key), change)
	}
}

// Set replaces the change of a key.
func (c *Changes) Set(database int, name string, change Change) {
	if c.Keys[database] == nil {
		c.Keys[database] = map[string]Change{}
	}
	c.Count -= len(c.Keys[database])
	c.Keys[database][name] = change
	c.Count += len(c.Keys[database])
}

// addElements adds the elements of a command to a change. It returns false if there is no room for them.
func (c *Changes) addElements(change *Change, command [][]byte, n naming) bool {
	if change.elements == nil {
		change.elements = map[string]struct{}{}
		c.bytes += 4 * wordBytes
	}
	for i := len(command) - 1 - n.skip; n.step > 0 && i >= n.first && c.bytes <= maxChangeBytes; i -= n.step {
		if _, noted := change.elements[string(command[i])]; !noted {
			change.elements[string(command[i])] = struct{}{}
			c.bytes += len(command[i]) + wordBytes
		}
	}
	return c.bytes <= maxChangeBytes
}

// mergeElements writes the changes of a large set, hash or sorted set, if they are known. It reports whether the keys are equal then.
//
// Once the named elements are written, To has all elements of From. So the keys are equal if their lengths are. The lengths also tell if
// To has lost the key meanwhile, for example by its expiry.
func (d *Differ) mergeElements(ctx context.Context, k *Key) (equal bool, err error) {
	elements := d.Changes[k.Name].elements
	if elements == nil {
		return false, nil
	}
	d.large.changed = true
	var gone []string // they are removed last, so that readers never find the key empty
	for names := range slices.Chunk(slices.Sorted(maps.Keys(elements)), firstElements) {
		present, absent, err := d.From.readElements(ctx, &d.large.key, names)
		if err == nil && len(present.Elements) > 0 {
			err = d.Writer.Write(ctx, present)
		}
		if err != nil {
			return false, err
		}
		gone = append(gone, absent...)
	}
	if err := d.removeElements(ctx, k, gone); err != nil {
		return false, err
	}
	surplus, err := d.surplus(ctx, k)
	if err == nil && surplus > 0 && k.Type == SortedSet {
		if err := d.removeAtEnds(ctx, k, int(surplus), int(surplus)+len(elements)); err != nil {
			return false, err
		}
		surplus, err = d.surplus(ctx, k)
	}
	return surplus == 0, err
}

// readElements returns a further part of a key with those of some elements that it has, and the names of the others.
func (r *Reader) readElements(ctx context.Context, k *Key, names []string) (present *Key, absent []string, err error) {
	wanted := &Key{Name: k.Name, Type: k.Type}
	for _, name := range names {
		if wanted.Elements = append(wanted.Elements, name); k.Type != Set {
			wanted.Elements = append(wanted.Elements, "")
		}
	}
	values, err := r.lookUp(ctx, wanted)
	if err != nil {
		return nil, nil, err
	}
	present = &Key{Database: k.Database, Name: k.Name, Type: k.Type, ExpiresAt: k.ExpiresAt, More: true}
	for i, v := range values {
		switch text, _ := v.(string); {
		case v == nil:
			absent = append(absent, names[i])
		case k.Type == Set:
			present.Elements = append(present.Elements, names[i])
		default:
			present.Elements = append(present.Elements, names[i], text)
		}
	}
	if k.Type == Hash && len(present.Elements) > 0 {
		err = r.readFieldExpiries(ctx, []*Key{present})
	}
	return present, absent, err
}

// surplus sends the collected writes, and returns how many elements more To has than From.
func (d *Differ) surplus(ctx context.Context, k *Key) (int64, error) {
	if err := d.Writer.Flush(ctx); err != nil {
		return 0, err
	}
	to, errOfTo := d.To.length(ctx, k)
	from, errOfFrom := d.From.length(ctx, k)
	return to - from, cmp.Or(errOfTo, errOfFrom)
}

// removeAtEnds removes surplus members of a sorted set, among the first and the last depth ones. Queues, sliding windows and leaderboards
// lose their members there.
func (d *Differ) removeAtEnds(ctx context.Context, k *Key, surplus, depth int) error {
	for _, command := range []string{"ZRANGE", "ZREVRANGE"} {
		for first, left := 0, depth; surplus > 0 && left > 0; {
			n := min(left, partElements)
			replies, err := d.To.Ask(ctx, [][]any{{command, k.Name, first, first + n - 1, "WITHSCORES"}})
			if err != nil {
				return err
			}
			elements, refused := texts(replies[0])
			if refused != nil {
				return nil // the whole comparison asks for fewer members, or reports the error
			}
			removed, err := d.removeAbsent(ctx, &Key{Database: k.Database, Name: k.Name, Type: k.Type, Elements: elements})
			if err == nil {
				err = d.Writer.Flush(ctx)
			}
			if err != nil {
				return err
			}
			first, left, surplus = first+n-removed, left-n, surplus-removed
		}
	}
	return nil
}
