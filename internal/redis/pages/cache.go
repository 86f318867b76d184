package pages

import "sync"

// Cache keeps flushed files for the next changes of their collections. The store has all their pages, so the cache may drop any file: it drops
// the least recently used ones. All replicas of a node share one, also on several goroutines.
type Cache struct {
	// Bytes bounds the memory of the files. It must not change after the first use.
	Bytes int

	mu             sync.Mutex
	held           int
	newest, oldest *File
}

// Shelf holds the files of one replica in a Cache. Whoever changes stored pages in another way than through their file must remove the
// file. A nil Shelf keeps nothing.
type Shelf struct {
	cache *Cache
	files map[string]*File // by their Prefix; guarded by Cache.mu
}

// shelved is the place of a file in a Cache.
type shelved struct {
	shelf        *Shelf
	newer, older *File
}

// bytes returns about the memory of a flushed file.
func (f *File) bytes() int {
	const fixed = 512
	return fixed + f.pages.bytes() + 8*cap(f.changed) + f.held
}

// NewShelf returns an empty Shelf, or nil for a nil Cache.
func (c *Cache) NewShelf() *Shelf {
	if c == nil {
		return nil
	}
	return &Shelf{cache: c}
}

// Open takes the file with a prefix from the shelf, or returns a new one. All files of a Shelf have the same journal.
func (s *Shelf) Open(prefix []byte, j *Journal) *File {
	if f := s.Remove(prefix); f != nil {
		return f
	}
	return &File{Journal: j, Prefix: string(prefix), keepsLeaves: s != nil}
}

// Remove removes the file with a prefix, and returns it or nil.
func (s *Shelf) Remove(prefix []byte) *File {
	if s == nil {
		return nil
	}
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	f := s.files[string(prefix)]
	if f != nil {
		s.cache.remove(f)
	}
	return f
}

// Clear removes all files.
func (s *Shelf) Clear() {
	if s == nil {
		return
	}
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	for _, f := range s.files {
		s.cache.remove(f)
	}
}

// Put puts an open file back after its Flush, unless it would take most of the cache.
func (s *Shelf) Put(f *File) {
	if s == nil || f.bytes() > s.cache.Bytes/4*3 {
		return
	}
	c := s.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.held += f.bytes(); c.held > c.Bytes; {
		c.remove(c.oldest)
	}
	if s.files == nil {
		s.files = map[string]*File{}
	}
	s.files[f.Prefix], f.shelved = f, shelved{shelf: s, older: c.newest}
	if c.newest != nil {
		c.newest.newer = f
	} else {
		c.oldest = f
	}
	c.newest = f
}

func (c *Cache) remove(f *File) {
	if f.newer != nil {
		f.newer.older = f.older
	} else {
		c.newest = f.older
	}
	if f.older != nil {
		f.older.newer = f.newer
	} else {
		c.oldest = f.newer
	}
	delete(f.shelf.files, f.Prefix)
	c.held, f.shelved = c.held-f.bytes(), shelved{}
}
