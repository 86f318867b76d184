package regex

import "regexp/syntax"

// An expression beyond these limits is invalid.
const (
	maxHeight  = 1000
	maxRepeats = 1000 // the product of nested counts, as in (a{10}){100}
	maxSize    = 3_355_443
	maxBounds  = 32 << 20
)

// budget hands out nodes, and finds out whether an expression is too large.
//
// Its size is only an estimate, but the format fixes how it is made. It begins once the nodes times the counts of repetitions reach
// the limit. From then on a node remembers its last size, also if it has grown since or is used again for something else.
type budget struct {
	exceeded bool
	bounds   int // of all nodes, each time that they were added to the expression
	nodes    int
	spare    []*node
	repeats  int
	sizing   bool
}

func (b *budget) node(op syntax.Op, flags syntax.Flags) *node {
	last := len(b.spare) - 1
	if last < 0 {
		b.nodes++
		return &node{op: op, flags: flags}
	}
	n := b.spare[last]
	*n, b.spare = node{op: op, flags: flags, size: n.size}, b.spare[:last]
	return n
}

func (b *budget) release(n *node) { b.spare = append(b.spare, n) }

// check looks at a node that is new or has changed. open holds the other nodes that have no parent yet.
func (b *budget) check(n *node, open []*group) {
	if !b.sizing {
		b.repeats = min(max(b.repeats, 1)*max(n.min, n.max, 1), maxSize)
		if b.nodes < maxSize/b.repeats {
			return
		}
		b.sizing = true
		for _, g := range open {
			b.measure(g.branches...)
			b.measure(g.items...)
		}
	}
	b.measure(n)
}

func (b *budget) measure(nodes ...*node) {
	for _, n := range nodes {
		n.estimate()
		b.exceeded = b.exceeded || n.size > maxSize
	}
}

// estimate sets the size of a node to the number of its instructions.
func (n *node) estimate() {
	size := len(n.letters)
	for _, part := range n.parts {
		if part.size == 0 {
			part.estimate()
		}
		size += part.size
	}
	switch op := n.op; {
	case op == syntax.OpCapture, op == syntax.OpStar, op == syntax.OpRepeat && n.max < 0 && n.min == 0:
		size += 2
	case op == syntax.OpPlus, op == syntax.OpQuest:
		size++
	case op == syntax.OpAlternate:
		size += len(n.parts) - 1
	case op == syntax.OpRepeat && n.max < 0:
		size = n.min*size + 1
	case op == syntax.OpRepeat:
		size = n.max*size + n.max - n.min
	}
	n.size = max(size, 1)
}

// repeatsWithin reports whether the nested counts in a node have at most a given product. Nothing within {0} counts.
func (n *node) repeatsWithin(product int) bool {
	if n.op == syntax.OpRepeat && n.max == 0 {
		return true
	}
	count := max(n.min, n.max)
	for _, part := range n.parts {
		if !part.repeatsWithin(product / max(count, 1)) {
			return false
		}
	}
	return count <= product
}
