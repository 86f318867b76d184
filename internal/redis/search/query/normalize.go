package query

import "github.com/quorddb/quord/internal/redis/search/schema"

// normalize merges the nested groups below a node, and establishes the invariant of Node.Positional. It reports whether the node's matches
// have positions in texts. weight is the product of the weights above the node that exceed 1.
func (p *parser) normalize(n *Node, weight float64) (hasPositions bool) {
	if weight *= max(n.Weight, 1); weight > MaxWeight {
		p.fail(tooLarge, p.lastWeight, "the product of nested weights may be at most %g", MaxWeight)
	}
	switch n.Kind {
	case Word, Prefix, Suffix, Infix, Fuzzy:
		return p.index.Fields[n.Fields[0]].Type == schema.Text
	case Not, Optional:
		p.normalize(n.Children[0], weight)
	case And, Or:
		return p.normalizeGroup(n, weight)
	}
	return false
}

func (p *parser) normalizeGroup(n *Node, weight float64) (hasPositions bool) {
	n.Children = appendMerged(nil, n)
	var with, without []*Node
	for _, child := range n.Children {
		if p.normalize(child, weight) {
			with = append(with, child)
		} else {
			without = append(without, child)
		}
	}
	if n.Positional() && len(without) > 0 {
		if len(with) > 1 {
			words := newNode(And, with...)
			words.Slop, words.InOrder = n.Slop, n.InOrder
			n.Children = append([]*Node{words}, without...)
		}
		n.Slop, n.InOrder = -1, false
	}
	return len(without) == 0
}

// appendMerged appends the children of an And or an Or. A plain child of the same kind is replaced by its own children.
func appendMerged(dst []*Node, n *Node) []*Node {
	for _, child := range n.Children {
		if child.isPlain(n.Kind) {
			dst = appendMerged(dst, child)
		} else {
			dst = append(dst, child)
		}
	}
	return dst
}
