package coordinator

import (
	"github.com/quorddb/quord/internal/replica/txn"
)

// maxCache bounds the cached pages, in bytes. Beyond it, the cache is emptied.
const maxCache = 32 << 20

// cache holds pages of large collections from earlier batches, each for one version of its key. A batch always fetches the record and
// its version, so an outdated entry is never used. With the cache, a hot queue needs no pass for each level of its tree.
type cache struct {
	entries map[txn.Key]*cached
	bytes   int
}

type cached struct {
	version uint64 // 0 while the Finish is under way that gives it
	pages   *pages
	counted int // its share of cache.bytes
}

// pages returns the pages of a version of a key. The caller may add to them.
func (c *cache) pages(k txn.Key, version uint64) *pages {
	e := c.entries[k]
	if e == nil || e.version != version {
		e = c.replace(k, &cached{version: version, pages: new(pages)})
	}
	return e.pages
}

func (c *cache) replace(k txn.Key, e *cached) *cached {
	c.remove(k)
	if c.entries == nil {
		c.entries = map[txn.Key]*cached{}
	}
	c.entries[k] = e
	return e
}

func (c *cache) remove(k txn.Key) {
	if e := c.entries[k]; e != nil {
		c.bytes -= e.counted
		delete(c.entries, k)
	}
}

// apply makes the committed changes of a tablet. The caller gives the returned entries their version when it knows it.
func (c *cache) apply(changes *txn.Changes, data *fetched) (changed []*cached) {
	if changes.Cleared != 0 || len(changes.Swaps) > 0 {
		*c = cache{}
		return nil
	}
	for i := range changes.Keys {
		change := &changes.Keys[i]
		if change.Elements != txn.OldElements {
			c.remove(change.Key)
			continue
		}
		e := c.replace(change.Key, &cached{pages: data.keys[change.Key].pages})
		for _, edit := range change.Edits {
			e.pages.edit(edit)
		}
		changed = append(changed, e)
	}
	return changed
}

// trim counts the pages that a batch has added, and enforces the bound.
func (c *cache) trim(data *fetched) {
	for _, p := range data.parts {
		for _, d := range p.keys {
			if e := c.entries[d.key]; d.pages != nil && e != nil {
				size := 4*itemBytes + len(d.key.Name) + e.pages.bytes
				c.bytes, e.counted = c.bytes+size-e.counted, size
			}
		}
	}
	if c.bytes > maxCache {
		*c = cache{}
	}
}
