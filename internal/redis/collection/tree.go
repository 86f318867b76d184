package collection

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
)

// tree tells the place of each element in the order of a large collection of format 1. It is a B+ tree whose leaves are not elements
// but stretches: some consecutive elements, with their number. So a change of one element writes a few short nodes, and
// the element itself.
//
// The root is stored in the head of the collection. Other nodes are elements:
//
//	'n'  number of the node (uvarint)
//
// An encoded node consists of its level (1 byte; 0 for a leaf) and its entries. An entry consists of the number of elements
// (uvarint), the number of the child node (uvarint, not in a leaf), and the start (length as uvarint, bytes).
type tree struct {
	nodes Elements
	root  node
	last  uint64 // number of the newest node
	// changed holds the nodes that the current command has changed, without the root. A deleted node has no entries. They are
	// stored once, however many elements the command changes.
	changed map[uint64]node
}

// node is a part of the tree.
type node struct {
	level   uint8
	entries []entry
}

// entry is a stretch, or a child node with all its stretches.
type entry struct {
	count uint64
	child uint64
	// start is a lower bound for the keys of the elements. In a list, it is the position of the first one. The first entry
	// of a node also has the elements below its start.
	start []byte
}

// maxNode is the maximum number of entries of a node.
const maxNode = 16

// treeNode begins the keys of the nodes.
const treeNode = 'n'

// decode decodes the output of save.
func (t *tree) decode(r *codec.Reader) {
	t.last = r.Uvarint()
	t.root = decodeNode(r.Rest())
}

// save stores the changed nodes, and appends the encoded root.
func (t *tree) save(dst []byte) []byte {
	for _, number := range slices.Sorted(maps.Keys(t.changed)) {
		n := t.changed[number]
		if len(n.entries) == 0 {
			t.nodes.Delete(nodeKey(number))
		} else {
			t.nodes.Put(nodeKey(number), n.append(nil))
		}
	}
	t.changed = nil
	return t.root.append(binary.AppendUvarint(dst, t.last))
}

// decodeNode decodes a node. The checksum of its element or record has been verified.
func decodeNode(b []byte) (n node) {
	r := codec.NewReader(b)
	n.level = r.Byte()
	n.entries = make([]entry, 0, maxNode+1)
	for len(r.Rest()) > 0 {
		e := entry{count: r.Uvarint()}
		if n.level > 0 {
			e.child = r.Uvarint()
		}
		e.start = r.Blob()
		n.entries = append(n.entries, e)
	}
	return n
}

func (n *node) append(dst []byte) []byte {
	dst = append(dst, n.level)
	for i := range n.entries {
		e := &n.entries[i]
		dst = binary.AppendUvarint(dst, e.count)
		if n.level > 0 {
			dst = binary.AppendUvarint(dst, e.child)
		}
		dst = codec.AppendBlob(dst, e.start)
	}
	return dst
}

func (n *node) count() (sum uint64) {
	for i := range n.entries {
		sum += n.entries[i].count
	}
	return sum
}

func nodeKey(number uint64) []byte { return binary.AppendUvarint([]byte{treeNode}, number) }

func (t *tree) load(number uint64) node {
	if n, ok := t.changed[number]; ok {
		return n
	}
	b, ok := t.nodes.Get(nodeKey(number))
	if !ok {
		return node{} // the element is damaged, so the command has no effect
	}
	return decodeNode(b)
}

// place is a path from the root to a stretch. It is valid until the tree changes.
type place []step

// step is an entry of a node on the path.
type step struct {
	node   node
	number uint64 // of the node; 0 for the root
	at     int    // index of the entry
}

// stretch returns the entry at the end of the path, or nil if the tree is empty.
func (p place) stretch() *entry {
	s := &p[len(p)-1]
	if s.at >= len(s.node.entries) {
		return nil
	}
	return &s.node.entries[s.at]
}

// lower returns a lower bound for the keys of the stretch's elements, or nil if it is the first stretch.
func (p place) lower() []byte {
	for i := len(p) - 1; i >= 0; i-- {
		if s := &p[i]; s.at > 0 {
			return s.node.entries[s.at].start
		}
	}
	return nil
}

// upper returns the start of the next stretch, or nil if it is the last one.
func (p place) upper() []byte {
	for i := len(p) - 1; i >= 0; i-- {
		if s := &p[i]; s.at+1 < len(s.node.entries) {
			return s.node.entries[s.at+1].start
		}
	}
	return nil
}

// descend returns a path. choose returns the index of an entry of a node.
func (t *tree) descend(choose func(n *node) int) place {
	p := make(place, 0, 4)
	for n, number := t.root, uint64(0); ; {
		at := choose(&n)
		p = append(p, step{n, number, at})
		if n.level == 0 || at >= len(n.entries) {
			return p
		}
		number = n.entries[at].child
		n = t.load(number)
	}
}

// find returns the stretch that has, or would have, the element with this key, and the number of elements in all earlier
// stretches.
func (t *tree) find(key []byte) (p place, before uint64) {
	p = t.descend(func(n *node) int {
		at := 0
		for at+1 < len(n.entries) && bytes.Compare(n.entries[at+1].start, key) <= 0 {
			before += n.entries[at].count
			at++
		}
		return at
	})
	return p, before
}

// index returns the stretch of the element at an index, and the index within the stretch. For the number of all elements,
// it returns the end of the last stretch.
func (t *tree) index(i uint64) (p place, within uint64) {
	p = t.descend(func(n *node) int {
		at := 0
		for at+1 < len(n.entries) && i >= n.entries[at].count {
			i -= n.entries[at].count
			at++
		}
		return at
	})
	return p, i
}

// write changes a node.
func (t *tree) write(s *step) {
	if s.number == 0 {
		t.root = s.node
		return
	}
	t.change(s.number, s.node)
}

func (t *tree) change(number uint64, n node) {
	if t.changed == nil {
		t.changed = map[uint64]node{}
	}
	t.changed[number] = n
}

// add adds n to the number of elements of a stretch. If none are left, the stretch goes.
func (t *tree) add(p place, n int64) {
	for i := range p {
		s := &p[i]
		s.node.entries[s.at].count += uint64(n)
	}
	if p.stretch().count == 0 {
		t.remove(p)
		return
	}
	for i := range p {
		t.write(&p[i])
	}
}

// join joins a stretch with the next one in the same node if they have at most limit elements together.
func (t *tree) join(p place, limit uint64) {
	leaf := &p[len(p)-1]
	entries := leaf.node.entries
	if leaf.at+1 < len(entries) && entries[leaf.at].count+entries[leaf.at+1].count <= limit {
		entries[leaf.at].count += entries[leaf.at+1].count
		leaf.node.entries = slices.Delete(entries, leaf.at+1, leaf.at+2)
		t.write(leaf)
	}
}

// remove removes a stretch without elements. The counts on the path are correct.
func (t *tree) remove(p place) {
	for i := len(p) - 1; i >= 0; i-- {
		s := &p[i]
		s.node.entries = slices.Delete(s.node.entries, s.at, s.at+1)
		if len(s.node.entries) > 0 || i == 0 {
			for j := range p[:i+1] {
				t.write(&p[j])
			}
			break
		}
		t.change(s.number, node{})
	}
	for t.root.level > 0 && len(t.root.entries) == 1 {
		number := t.root.entries[0].child
		t.root = t.load(number)
		t.change(number, node{})
	}
	if len(t.root.entries) == 0 {
		t.root.level = 0
	}
}

// insert inserts a stretch after that of p, or before it. The elements are new.
func (t *tree) insert(p place, before bool, e entry) {
	for i := range p[:len(p)-1] {
		s := &p[i]
		s.node.entries[s.at].count += e.count
	}
	leaf := &p[len(p)-1]
	at := leaf.at
	if !before && len(leaf.node.entries) > 0 {
		at++
	}
	leaf.node.entries = slices.Insert(leaf.node.entries, at, e)
	t.balance(p)
}

// cut moves the last n elements of a stretch to a new stretch after it, which begins at start.
func (t *tree) cut(p place, n uint64, start []byte) {
	leaf := &p[len(p)-1]
	leaf.node.entries[leaf.at].count -= n
	leaf.node.entries = slices.Insert(leaf.node.entries, leaf.at+1, entry{count: n, start: start})
	t.balance(p)
}

// balance writes the nodes of a path, and divides those with too many entries.
func (t *tree) balance(p place) {
	for i := len(p) - 1; i >= 0; i-- {
		s := &p[i]
		if len(s.node.entries) <= maxNode {
			t.write(s)
			continue
		}
		// After the last entry, elements are usually added at the end, so the left node stays full.
		middle := len(s.node.entries) / 2
		if s.at >= len(s.node.entries)-2 {
			middle = len(s.node.entries) - 1
		}
		right := node{level: s.node.level, entries: slices.Clone(s.node.entries[middle:])}
		s.node.entries = s.node.entries[:middle]
		up := entry{count: right.count(), child: t.create(right), start: right.entries[0].start}
		if i == 0 {
			left := entry{count: s.node.count(), child: t.create(s.node), start: s.node.entries[0].start}
			t.root = node{level: s.node.level + 1, entries: []entry{left, up}}
			return
		}
		t.write(s)
		parent := &p[i-1]
		parent.node.entries[parent.at].count -= up.count
		parent.node.entries = slices.Insert(parent.node.entries, parent.at+1, up)
	}
}

// create adds a node and returns its number.
func (t *tree) create(n node) uint64 {
	t.last++
	t.change(t.last, n)
	return t.last
}
