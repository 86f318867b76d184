package pages

// Delete removes the element with a key, and returns the length of its value.
func (t *Tree) Delete(key []byte) (old int, found bool) {
	var r room
	p, found := t.find(&r, key)
	t.countLong(p)
	if !found {
		return 0, false
	}
	leaf := p.last()
	_, value := leaf.node.at(leaf.at)
	t.add(p, -1)
	t.removeCells(p, leaf.at+1)
	t.Space.count(1, len(key))
	return len(value), true
}

// Remove removes n elements from an index on. It reads only the leaves at both ends of the range.
func (t *Tree) Remove(i, n int) {
	var r room
	for n > 0 {
		p := t.index(&r, i, n)
		if p == nil {
			return
		}
		s := p.last()
		to, gone, edits := s.at, 0, 1
		if s.node.leaf() {
			gone = min(n, s.node.len()-s.at)
			to += gone
		}
		for ; !s.node.leaf() && to < s.node.len() && gone+s.node.count(to) <= n; to++ {
			gone += s.node.count(to)
			edits += t.drop(s.node.child(to), s.node[0]-1)
		}
		if gone <= 0 {
			return // the range exceeds the tree
		}
		t.add(p, -gone)
		t.removeCells(p, to)
		t.Space.count(edits, 0)
		n -= gone
	}
}

// drop removes a page of a level and all pages below it, and returns their number.
func (t *Tree) drop(number uint64, level byte) (pages int) {
	if level > 0 {
		n := t.Space.read(number)
		for i := 0; n != nil && i < n.len(); i++ {
			pages += t.drop(n.child(i), level-1)
		}
	}
	t.Space.set(number, nil)
	return pages + 1
}

// removeCells removes the cells from the end of a path up to an index. The counts above them are correct already.
func (t *Tree) removeCells(p path, to int) {
	s := p.last()
	if to-s.at < s.node.len() {
		size := len(s.node)
		t.Space.remove(s, s.at, to)
		t.shrunk(p, size)
		return
	}
	t.Space.set(s.number, nil)
	if len(p) == 1 {
		t.Root = 0
		return
	}
	p = p[:len(p)-1]
	t.removeCells(p, p.last().at+1)
}

// shrunk restores the shape of the tree after a change of the last page of a path, which had a size before.
//
// It looks at the neighbours only when the page has lost another eighth of its limit, because it has to read them. Two pages are merged
// only if a sixteenth stays free, so that the next insertion does not divide them again.
func (t *Tree) shrunk(p path, before int) {
	s := p.last()
	if len(p) == 1 {
		t.lowerRoot(s.node)
		return
	}
	limit := maxBranch
	if s.node.leaf() {
		limit = t.Shape.Leaf
	}
	eighth := limit / 8
	if len(s.node) >= limit*3/4 || len(s.node)/eighth >= before/eighth {
		return
	}
	p = p[:len(p)-1]
	parent := p.last()
	if parent.at > 0 && t.merge(p, parent.at, limit-limit/16) {
		return
	}
	if parent.at+1 < parent.node.len() {
		t.merge(p, parent.at+1, limit-limit/16)
	}
}

// lowerRoot removes the root as long as it has only one child.
func (t *Tree) lowerRoot(root node) {
	for root != nil && !root.leaf() && root.len() == 1 {
		child := root.child(0)
		t.Space.set(t.Root, nil)
		t.Root, root = child, t.Space.read(child)
	}
}

// merge moves the cells of a child of the last page of a path to the child before it, unless they would exceed limit bytes.
func (t *Tree) merge(p path, i, limit int) (merged bool) {
	parent := p.last()
	first, second := parent.node.child(i-1), parent.node.child(i)
	left, right := t.Space.read(first), t.Space.read(second)
	if left == nil || right == nil {
		return false
	}
	if size := len(left) + len(right); size > limit {
		if size > 2*maxBranch+t.Shape.Leaf {
			t.Space.Home.CountRead(size) // a long element was read in vain
		}
		return false
	}
	if right.leaf() {
		t.Space.set(first, join(left.all(), right.all()))
	} else { // the key of the first cell gets a meaning
		_, value := right.at(0)
		t.Space.set(first, join(left.all(), single(right[0], parent.node.key(i), value).all(), span{right, 1, right.len()}))
	}
	t.addTo(parent, i-1, t.branchOf(second, right).count)
	t.Space.set(second, nil)
	parent.at = i
	t.removeCells(p, i+1)
	return true
}

// Shift removes the first element, with one descent, and counts what Remove counts. Before that it passes its key and that of the second
// one to fn, which may change other trees. It does nothing and returns false unless the first leaf has both, and no long element.
func (t *Tree) Shift(fn func(first, second []byte)) bool {
	var r room
	p := t.index(&r, 0, 0)
	if p == nil || p.last().node.len() < 2 || len(p.last().node) > t.Shape.Leaf {
		return false
	}
	fn(p.last().node.key(0), p.last().node.key(1))
	t.add(p, -1)
	t.removeCells(p, 1)
	t.Space.count(1, 0)
	return true
}
