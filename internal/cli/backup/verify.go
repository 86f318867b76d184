package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// Content is the result of a look at all items of a backup.
type Content struct {
	// Keys, Scripts, Libraries and Indexes count the chosen ones, and Examples holds the first keys, as they are named in the cluster.
	Keys, Scripts, Libraries, Indexes int64
	Examples                          []parts.Key

	only      selection.Keys
	databases map[uint8]bool // the databases of the chosen keys, if these get another one
	now       int64
	expired   int64 // those of Keys that have expired since the backup
	dead      int64 // those that had expired before
	allKeys   int64
	items     int64
	size      int64 // see storedSize
	keyspaces []Keyspace
	users     string
	ledgers   []backedLedger
	indexes   *catalog.Catalog
	// maxValue is the lowest --max-value with which a node takes all commands of a restore. largest names the cause.
	maxValue int
	largest  string
	// largestKey and latestKey are the parts of size that belong to one key.
	largestKey, latestKey int64
	// longestPart is the size of the longest part with the name of its key, which longestKey describes.
	longestPart int
	longestKey  string
	// bitmap describes a key that is a parts.Bitmap, or is empty. sketch is the same for the types of format.Sketches.
	bitmap, sketch string

	open     parts.Key   // the key whose next part follows
	openHead parts.Head  // of its latest part
	openSpan *parts.Span // of the same part
	isOpen   bool
	timed    bool // the chunk has had a time
	time     int64
}

const maxExamples = 10

// Users returns the users of the backup as a users.acl.
func (c *Content) Users() string { return c.users }

// HasUsers reports whether the backup has users.
func (c *Content) HasUsers() bool { return c.users != "" }

// Verify reads all files of the backup, and returns an error that names the first one that is missing or damaged. If the backup is
// Locked, it only compares the checksums, and the content is empty.
func (b *Backup) Verify(ctx context.Context, p Progress) (*Content, error) {
	return b.VerifyWith(ctx, p, nil)
}

// VerifyWith is like Verify with a further check of each item, unless that is nil. check may keep the bytes of an item.
func (b *Backup) VerifyWith(ctx context.Context, p Progress, check func(parts.Item) error) (*Content, error) {
	return b.read(ctx, selection.Keys{}, p.meter("verifying", 0, b.Keys), check)
}

// read is Verify for some keys. It calls visit, unless that is nil, for the items of each chunk that it has checked.
func (b *Backup) read(ctx context.Context, only selection.Keys, m *meter, visit func(parts.Item) error) (*Content, error) {
	c := &Content{only: only, databases: map[uint8]bool{}, indexes: catalog.Empty, now: time.Now().UnixMilli()}
	for i, chunk := range b.chunksFrom(ctx, 0) {
		if chunk.err != nil {
			return nil, chunk.err
		}
		if err := c.addChunk(chunk.items); err != nil {
			return nil, fmt.Errorf("%s: %w", b.bucket.Path(path.Join(b.folder, chunkFile(i))), err)
		}
		if visit != nil {
			if err := eachItem(chunk.items, visit); err != nil {
				return nil, err
			}
		}
		m.note(c.allKeys, int(b.Chunks[i].Size))
	}
	if !b.Locked() && (c.isOpen || c.allKeys != b.Keys || c.items != b.Items) {
		return nil, fmt.Errorf("%s is incomplete: it has %d keys in %d items, and its manifest says %d in %d", b.Path(), c.allKeys, c.items, b.Keys, b.Items)
	}
	return c, nil
}

func (c *Content) addChunk(items []byte) error {
	c.timed = false
	return eachItem(items, c.add)
}

func eachItem(items []byte, visit func(parts.Item) error) error {
	for len(items) > 0 {
		item, rest, err := parts.Cut(items)
		if err == nil {
			err = visit(item)
		}
		if err != nil {
			return err
		}
		items = rest
	}
	return nil
}

func (c *Content) add(item parts.Item) (err error) {
	c.items++
	if !hasKind(c.only, item.Kind) {
		return nil
	}
	switch item.Kind {
	case parts.KeyItem:
		return c.addKey(item)
	case parts.TimeItem:
		c.timed = true
		c.time, err = item.Time()
	case parts.ScriptItem:
		c.Scripts++
		c.needs(len(item.Body), "a script")
	case parts.LibraryItem:
		c.Libraries++
		c.needs(len(item.Body), "a library of functions")
	case parts.IndexesItem:
		return c.addIndexes(item)
	case parts.LeafItem:
		return c.addLeaf(item)
	case parts.UsersItem:
		c.users = string(item.Body)
	case parts.KeyspaceItem:
		var k Keyspace
		err = json.Unmarshal(item.Body, &k)
		c.keyspaces = append(c.keyspaces, k)
	}
	return err
}

func (c *Content) addKey(item parts.Item) error {
	k, err := item.Key()
	if err != nil {
		return err
	}
	p, err := parts.Parse(k.Part)
	switch {
	case err != nil:
	case !c.timed:
		err = errors.New("no time precedes it")
	case c.isOpen && (k.Database != c.open.Database || !bytes.Equal(k.Name, c.open.Name)):
		k, err = c.open, errors.New("its last part is missing")
	case c.isOpen && (p.Number != c.openHead.Number+1 || p.Type != c.openHead.Type), !c.isOpen && p.Number != 0:
		err = errors.New("a part is missing")
	case c.isOpen && p.Span != nil && p.Span.From != c.openSpan.To:
		err = errors.New("a part does not begin at the end of the one before")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", describe(k), err)
	}
	c.open, c.openHead, c.openSpan, c.isOpen = k, p.Head, p.Span, !p.Last
	if p.Last {
		c.allKeys++
	}
	if renamed, chosen := placed(c.only, k); chosen {
		if c.only.IntoDatabase != nil {
			c.databases[k.Database] = true
		}
		c.addChosen(renamed, p.Head)
	}
	return nil
}

// addChosen notes a part that a restore would store.
func (c *Content) addChosen(k parts.Key, h parts.Head) {
	if h.Number == 0 {
		c.latestKey = 0
	}
	c.size, c.latestKey = c.size+storedSize(k), c.latestKey+storedSize(k)
	c.largestKey = max(c.largestKey, c.latestKey)
	if n := maxValueFor(k); n > c.maxValue {
		c.maxValue, c.largest = n, describe(k)
	}
	if n := len(k.Name) + len(k.Part); n > c.longestPart {
		c.longestPart, c.longestKey = n, describe(k)
	}
	if !h.Last {
		return
	}
	c.Keys++
	if h.Type == parts.Bitmap && c.bitmap == "" {
		c.bitmap = describe(k)
	}
	if h.Type >= parts.Cuckoo && h.Type <= parts.TopK && c.sketch == "" {
		c.sketch = describe(k)
	}
	switch {
	case hasExpired(h, c.time):
		c.dead++
	case hasExpired(h, c.now):
		c.expired++
	case len(c.Examples) < maxExamples:
		c.Examples = append(c.Examples, parts.Key{Database: k.Database, Name: bytes.Clone(k.Name)})
	}
}

// needs notes an argument of a command of the restore.
func (c *Content) needs(length int, what string) {
	if length > c.maxValue {
		c.maxValue, c.largest = length, what
	}
}

// describe names a key for people.
func describe(k parts.Key) string {
	return fmt.Sprintf("key %.100q in database %d", k.Name, k.Database)
}
