package pages

import "encoding/binary"

// Builder fills an empty tree with elements that come in their order. It writes each page once, and searches for no key. The tree must
// not be used before Finish.
//
// The pages have other numbers than after a Put of each element. The counted work is no more.
type Builder struct {
	tree   *Tree
	levels []draft // the leaf first
	bytes  int     // of the keys and values in the leaf
}

// draft is the last page of a level, which can take further cells.
type draft struct {
	slots, cells []byte
	last         int    // the position of the last cell
	elements     int    // in or below the page
	lower        []byte // separates the page from the one before
}

func (d *draft) len() int { return len(d.slots) / slotSize }

// Build returns a Builder for an empty tree.
func (t *Tree) Build() Builder { return Builder{tree: t} }

// Add adds an element behind all others. It copies key and value.
func (b *Builder) Add(key, value []byte) {
	b.add(0, key, value, 1)
	b.bytes += len(key) + len(value)
}

// add adds a cell to a level. It begins another page if the last one is full.
func (b *Builder) add(level int, key, value []byte, elements int) {
	if level == len(b.levels) {
		const slots = 256
		room := make([]byte, slots+b.tree.Shape.Leaf) // enough for most pages
		b.levels = append(b.levels, draft{slots: room[:0:slots], cells: room[slots:slots]})
	}
	d, limit, least := &b.levels[level], maxBranch, minBranch-1
	if level == 0 {
		limit, least = b.tree.Shape.Leaf, 1
	}
	if d.len() >= least && header+len(d.slots)+len(d.cells)+slotSize+cellSize(key, value) > limit {
		lower := key
		if level == 0 {
			before, _ := splitCell(d.cells[d.last:])
			lower = separator(before, key)
		}
		b.close(level)
		d = &b.levels[level] // a new level may have moved it
		*d = draft{slots: d.slots[:0], cells: d.cells[:0], lower: append(d.lower[:0], lower...)}
	}
	d.last, d.elements = len(d.cells), d.elements+elements
	d.cells = append(append(binary.AppendUvarint(d.cells, uint64(len(key))), key...), value...)
	d.slots = le.AppendUint32(d.slots, uint32(len(d.cells)))
}

// close creates the last page of a level, and adds it to the level above.
func (b *Builder) close(level int) {
	var value [binary.MaxVarintLen64 + countSize]byte
	page := b.create(level)
	b.add(level+1, b.levels[level].lower, b.tree.appendBranch(value[:0], page), page.count)
}

// create creates the last page of a level, and counts the work.
func (b *Builder) create(level int) branch {
	d, s := &b.levels[level], b.tree.Space
	n := node{byte(level)}.clone(header + len(d.slots) + len(d.cells))
	n = append(append(le.AppendUint16(n, uint16(d.len())), d.slots...), d.cells...)
	number := s.create(n)
	if level > 0 || len(n) <= b.tree.Shape.Leaf { // Put counts a new page while it has one cell, so only a long element matters
		s.touched = 0
	}
	if level == 0 {
		s.count(d.len(), b.bytes)
		b.bytes = 0
	}
	return branch{number, d.elements}
}

// Finish completes the tree.
func (b *Builder) Finish() {
	for level := 0; level < len(b.levels)-1; level++ {
		b.close(level)
	}
	if len(b.levels) > 0 {
		root := b.create(len(b.levels) - 1)
		b.tree.Root, b.tree.Len = root.number, root.count
	}
}
