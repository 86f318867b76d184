package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"

	"github.com/quorddb/quord/internal/redis/parts"
)

// Content is the result of a look at all items of a backup.
type Content struct {
	Keys, Scripts, Libraries int64

	items     int64
	keyspaces []keyspace
	users     string
	ledgers   []backedLedger
	// maxValue is the lowest --max-value with which a node takes all commands of a restore. largest names the cause.
	maxValue int
	largest  string
	// longestPart is the size of the longest part with the name of its key, which longestKey describes.
	longestPart int
	longestKey  string

	open     parts.Key  // the key whose next part follows
	openHead parts.Head // of its latest part
	isOpen   bool
	timed    bool // the chunk has had a time
}

// Users returns the users of the backup as a users.acl.
func (c *Content) Users() string { return c.users }

// HasUsers reports whether the backup has users.
func (c *Content) HasUsers() bool { return c.users != "" }

// Verify reads all files of the backup, and returns an error that names the first one that is missing or damaged. If the backup is
// Locked, it only compares the checksums, and the content is empty.
func (b *Backup) Verify(ctx context.Context, p Progress) (*Content, error) {
	c, m := new(Content), p.meter("verifying", 0, b.Keys)
	for i, chunk := range b.chunksFrom(ctx, 0) {
		if chunk.err != nil {
			return nil, chunk.err
		}
		if err := c.addChunk(chunk.items); err != nil {
			return nil, fmt.Errorf("%s: %w", b.bucket.Path(path.Join(b.folder, chunkFile(i))), err)
		}
		m.note(c.Keys, int(b.Chunks[i].Size))
	}
	if !b.Locked() && (c.isOpen || c.Keys != b.Keys || c.items != b.Items) {
		return nil, fmt.Errorf("%s is incomplete: it has %d keys in %d items, and its manifest says %d in %d", b.Path(), c.Keys, c.items, b.Keys, b.Items)
	}
	return c, nil
}

func (c *Content) addChunk(items []byte) error {
	c.timed = false
	for len(items) > 0 {
		item, rest, err := parts.Cut(items)
		if err == nil {
			err = c.add(item)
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
	switch item.Kind {
	case parts.KeyItem:
		return c.addKey(item)
	case parts.TimeItem:
		c.timed = true
		_, err = item.Time()
	case parts.ScriptItem:
		c.Scripts++
		c.needs(len(item.Body), "a script")
	case parts.LibraryItem:
		c.Libraries++
		c.needs(len(item.Body), "a library of functions")
	case parts.LeafItem:
		return c.addLeaf(item)
	case parts.UsersItem:
		c.users = string(item.Body)
	case parts.KeyspaceItem:
		var k keyspace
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
	}
	if err != nil {
		return fmt.Errorf("%s: %w", describe(k), err)
	}
	if n := maxValueFor(k); n > c.maxValue {
		c.maxValue, c.largest = n, describe(k)
	}
	if n := len(k.Name) + len(k.Part); n > c.longestPart {
		c.longestPart, c.longestKey = n, describe(k)
	}
	c.open, c.openHead, c.isOpen = k, p.Head, !p.Last
	if p.Last {
		c.Keys++
	}
	return nil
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
