package pages

// Trail is the latest descent to a leaf. Most commands look at an element and then change it, and with a trail they descend once. The zero
// value is empty.
//
// A descent counts no work, so a trail changes no result, unless the Home counts its loads.
type Trail struct {
	root    uint64 // of the tree; 0 if there is no trail
	version uint64 // of the journal; a change of any page ends the trail
	steps   room
	len     int
	first   int // the index of the first element of the leaf, or unknown
}

const unknown = -1

// Forget empties the trail.
func (tr *Trail) Forget() { tr.root = 0 }

// leave notes a path to a leaf whose first element has an index.
func (t *Tree) leave(p path, first int) {
	if tr := t.Space.Trail; tr != nil && len(p) <= len(tr.steps) {
		tr.root, tr.version, tr.first = t.Root, t.Space.journal().version, first
		tr.len = copy(tr.steps[:], p)
	}
}

// trail returns the trail if it leads through the tree as it is now, or nil.
func (t *Tree) trail() *Trail {
	if tr := t.Space.Trail; tr != nil && tr.root == t.Root && tr.root != 0 && tr.version == t.Space.journal().version {
		return tr
	}
	return nil
}

func (tr *Trail) leaf() node { return tr.steps[tr.len-1].node }

// to returns the path to a place in the leaf.
func (tr *Trail) to(r *room, at int) path {
	p := path(r[:copy(r[:], tr.steps[:tr.len])])
	p.last().at = at
	return p
}
