package pages

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// Put stores the value of a key. If the key had a value, it returns the length of that. key and value must not alias a page that was
// passed to a function.
func (t *Tree) Put(key, value []byte) (old int, found bool) { return t.Exchange(key, value, nil) }

// Exchange is like Put, and copies as much of the old value as fits into before.
func (t *Tree) Exchange(key, value, before []byte) (old int, found bool) {
	var r room
	p, found := t.find(&r, key)
	t.countLong(p)
	done := false
	if found {
		_, stored := p.last().node.at(p.last().at)
		copy(before, stored)
		old, done = t.update(p, key, value)
	}
	if found && !done {
		p, _ = t.find(&r, key)
	}
	for !done && !t.insert(p, key, value) {
		p, _ = t.find(&r, key)
	}
	t.Space.count(1, len(key)+len(value))
	return old, found
}

// Insert inserts an element without a key before the one at an index, or at the end.
func (t *Tree) Insert(i int, value []byte) {
	var r room
	for done := false; !done; {
		done = t.insert(t.index(&r, i, 0), nil, value)
	}
	t.Space.count(1, len(value))
}

// Set replaces the element without a key at an index, and returns the length of the old one.
func (t *Tree) Set(i int, value []byte) (old int) {
	var r room
	p := t.index(&r, i, 0)
	if p == nil {
		return 0
	}
	old, done := t.update(p, nil, value)
	if !done {
		t.Insert(i, value)
		return old
	}
	t.Space.count(1, len(value))
	return old
}

// update replaces the value of the element at the end of a path, and returns the length of the old one. If the leaf has no room for the
// new value, update removes the element instead, and done is false.
func (t *Tree) update(p path, key, value []byte) (old int, done bool) {
	leaf := p.last()
	_, before := leaf.node.at(leaf.at)
	switch {
	case leaf.node.len() == 1:
		t.Space.set(leaf.number, single(0, key, value))
	case len(value) == len(before):
		t.Space.overwrite(leaf, leaf.at, value)
	case len(leaf.node)+len(value)-len(before) > t.Shape.Leaf:
		t.add(p, -1)
		t.Space.remove(leaf, leaf.at, leaf.at+1)
		return len(before), false
	default:
		size := len(leaf.node)
		t.Space.remove(leaf, leaf.at, leaf.at+1)
		t.Space.insert(leaf, leaf.at, key, value)
		t.shrunk(p, size)
	}
	return len(before), true
}

// insert inserts an element at the end of a path. If it has to divide the leaf first, it returns false, and the caller tries again.
func (t *Tree) insert(p path, key, value []byte) (done bool) {
	if p == nil {
		if t.Root == 0 {
			t.Root, t.Len = t.Space.create(single(0, key, value)), 1
		}
		return true
	}
	leaf, size := p.last(), slotSize+cellSize(key, value)
	count := leaf.node.len()
	long := size > t.Shape.Leaf/2
	// A full leaf stays as it is if more elements are likely to follow at its edge, so that a sequence fills its leaves.
	apart := long || count == 1
	switch {
	case len(leaf.node)+size <= t.Shape.Leaf:
		t.add(p, 1)
		t.Space.insert(leaf, leaf.at, key, value)
	case leaf.at == count && (apart || t.Shape.Appends || p.inLastLeaf()):
		t.add(p, 1)
		added := t.Space.create(t.nextLeaf(key, value))
		t.link(p, branch{leaf.number, count}, separator(leaf.node.key(count-1), key), branch{added, 1})
	case leaf.at == 0 && (apart || p.inFirstLeaf()):
		t.add(p, 1)
		added := t.Space.create(t.nextLeaf(key, value))
		t.link(p, branch{added, 1}, separator(key, leaf.node.key(0)), branch{leaf.number, count})
	case long || t.Shape.Appends && leaf.at > count/2:
		t.divide(p, leaf.at)
		return false
	default:
		t.divide(p, leaf.node.middle())
		return false
	}
	return true
}

// nextLeaf returns a leaf with one element, and memory for those that will follow.
func (t *Tree) nextLeaf(key, value []byte) node {
	n := single(0, key, value)
	return slices.Grow(n, max(t.Shape.Leaf+spare-len(n), 0))
}

func (p path) inFirstLeaf() bool {
	for _, s := range p[:len(p)-1] {
		if s.at > 0 {
			return false
		}
	}
	return true
}

func (p path) inLastLeaf() bool {
	for _, s := range p[:len(p)-1] {
		if s.at < s.node.len()-1 {
			return false
		}
	}
	return true
}

// separator returns the shortest prefix of b that is greater than a. a is less than b, or both are empty.
func separator(a, b []byte) []byte {
	n := 0
	for n < len(a) && a[n] == b[n] {
		n++
	}
	return b[:min(n+1, len(b))]
}

// add adds n to the number of elements of the tree, and of all cells above the last page of a path.
func (t *Tree) add(p path, n int) {
	t.Len += n
	for i := range p[:len(p)-1] {
		t.addTo(&p[i], p[i].at, n)
	}
}

// addTo adds n to the number of elements below a cell.
func (t *Tree) addTo(s *step, i, n int) {
	if t.Shape.Counted {
		var count [countSize]byte
		le.PutUint64(count[:], uint64(s.node.count(i)+n))
		t.Space.overwrite(s, i, count[:])
	}
}

// branch is a page with the number of elements in or below it.
type branch struct {
	number uint64
	count  int
}

func (t *Tree) branchOf(number uint64, n node) branch {
	if !t.Shape.Counted {
		return branch{number: number}
	}
	return branch{number, n.elements()}
}

// appendBranch appends the value of a cell that refers to a page.
func (t *Tree) appendBranch(dst []byte, b branch) []byte {
	dst = binary.AppendUvarint(dst, b.number)
	if t.Shape.Counted {
		dst = le.AppendUint64(dst, uint64(b.count))
	}
	return dst
}

// divide moves the cells of the last page of a path from an index on to a new page.
func (t *Tree) divide(p path, i int) {
	s := p.last()
	left, right := join(span{s.node, 0, i}), join(span{s.node, i, s.node.len()})
	key := right.key(0)
	if right.leaf() {
		key = separator(left.key(i-1), key)
	}
	t.Space.set(s.number, left)
	t.link(p, t.branchOf(s.number, left), key, t.branchOf(t.Space.create(right), right))
}

// minBranch is the number of cells from which a page above leaves is divided. With long keys, it may exceed maxBranch before.
const minBranch = 4

// link puts two pages in the place of the last one of a path. key separates them.
func (t *Tree) link(p path, left branch, key []byte, right branch) {
	var value [binary.MaxVarintLen64 + countSize]byte
	if len(p) == 1 {
		root := step{node: single(p[0].node[0]+1, nil, t.appendBranch(value[:0], left))}
		root.number = t.Space.create(root.node)
		t.Root = root.number
		t.Space.insert(&root, 1, key, t.appendBranch(value[:0], right))
		return
	}
	p = p[:len(p)-1]
	parent := p.last()
	lower := bytes.Clone(parent.node.key(parent.at))
	t.Space.insert(parent, parent.at+1, key, t.appendBranch(value[:0], right))
	t.Space.remove(parent, parent.at, parent.at+1)
	t.Space.insert(parent, parent.at, lower, t.appendBranch(value[:0], left))
	if count := parent.node.len(); len(parent.node) > maxBranch && count >= minBranch {
		t.divide(p, count/2)
	}
}
