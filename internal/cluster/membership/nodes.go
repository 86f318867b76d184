package membership

import (
	"iter"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
)

// nodeSet holds the nodes of a View, in parts by the first byte of their identifiers. Each status leads to a new View, which
// shares all parts but one with the old one.
type nodeSet [32][]knownNode

type knownNode struct {
	id ident.NodeID
	Node
}

func (s *nodeSet) part(id ident.NodeID) *[]knownNode { return &s[int(id[0])%len(s)] }

// find returns the state of a node, or nil. The caller must not change it.
func (s *nodeSet) find(id ident.NodeID) *Node {
	part := *s.part(id)
	for i := range part {
		if part[i].id == id {
			return &part[i].Node
		}
	}
	return nil
}

// set replaces the state of a node, or removes it if n is nil. Copies of s stay as they are.
func (s *nodeSet) set(id ident.NodeID, n *Node) {
	old := s.part(id)
	part := append(make([]knownNode, 0, len(*old)+1), *old...)
	part = slices.DeleteFunc(part, func(k knownNode) bool { return k.id == id })
	if n != nil {
		part = append(part, knownNode{id, *n})
	}
	*old = part
}

// all yields all nodes.
func (s *nodeSet) all() iter.Seq2[ident.NodeID, *Node] {
	return func(yield func(ident.NodeID, *Node) bool) {
		for _, part := range s {
			for i := range part {
				if !yield(part[i].id, &part[i].Node) {
					return
				}
			}
		}
	}
}
