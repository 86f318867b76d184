package pages

import "github.com/quorddb/quord/internal/storage/kv"

// Together is the number of keys that GetMany looks up at once.
const Together = kv.MaxPrefetch

// Prefetcher is a Home that loads pages faster if it is told of several before. It counts no work for a load.
type Prefetcher interface {
	// Prefetch has no effect but on speed. It ignores the number 0.
	Prefetch(numbers [Together]uint64)
}

// GetMany calls fn with the results of Get for up to Together keys until fn returns false, and counts the same work. With a Prefetcher,
// all keys descend level by level, so that their waits for memory overlap.
func (t *Tree) GetMany(keys [][]byte, fn func(value []byte, ok bool) bool) (more bool) {
	s := t.Space
	home, ok := s.Home.(Prefetcher)
	var root node
	if ok && t.Root != 0 && s.File.Journal == nil { // without a journal nothing has changed, so the Home has all pages
		root = s.read(t.Root)
	}
	if root == nil || root.leaf() {
		for _, key := range keys {
			if !fn(t.Get(key)) {
				return false
			}
		}
		return true
	}
	var numbers [Together]uint64 // 0 below a missing page
	for i, key := range keys {
		numbers[i] = root.childFor(key)
	}
	for level := int(root[0]) - 1; level >= 0; level-- {
		if level == 0 { // the pages above are few, so most of them are in the processor's cache
			home.Prefetch(numbers)
			fetchPages(s.Home, numbers)
		}
		for i, key := range keys {
			var n node
			switch {
			case numbers[i] == 0:
			case level > 1:
				n = s.read(numbers[i])
			default: // few keys share such a page, so the file does not keep it
				n = s.Home.Load(numbers[i])
			}
			if level > 0 {
				numbers[i] = n.childFor(key)
			} else if !fn(t.getFrom(n, key)) {
				return false
			}
		}
	}
	return true
}

// childFor returns the number of the child that would hold a key, or 0 if the page is missing.
func (n node) childFor(key []byte) uint64 {
	if n == nil {
		return 0
	}
	at, equal := n.search(1, key)
	if !equal {
		at--
	}
	return n.child(at)
}

// getFrom is like Get in a stored leaf, which may be missing.
func (t *Tree) getFrom(leaf node, key []byte) (value []byte, ok bool) {
	if leaf == nil {
		t.countLookup(nil, nil)
		return nil, false
	}
	at, ok := leaf.search(0, key)
	if ok {
		_, value = leaf.at(at)
	}
	t.countLookup(path{{node: leaf}}, value)
	return value, ok
}
