package shard

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// step is a node of a query in one search.
type step struct {
	*query.Node
	// children has the order of the query, and order that in which they are matched.
	children, order []*step
	size            int // the number of the steps in the subtree
	cost            int
	// scores is set if the step can add to a score.
	scores bool
	// terms is nil until Search.terms has found them.
	terms []term
}

// costs ranks the kinds of leaves. The cheap children of an And are matched first, and leave fewer documents to the others.
var costs = [...]int{
	query.Word: 1, query.Missing: 2, query.Range: 2, query.Prefix: 3, query.Suffix: 3, query.Infix: 3, query.Fuzzy: 3, query.Circle: 4,
	query.VectorRange: 5,
}

// A subtree of at most fewSteps steps holds so few sets that plan orders it by cost alone.
const fewSteps = 8

// plan returns the step for a node.
//
// A step holds a set while it evaluates any child other than the first in its order. So a child with more than half of the steps is the
// first one, and the sets of a query grow only with the logarithm of its size.
func (s *Search) plan(n *query.Node) *step {
	s.spend(stepTime)
	s.hold(int(unsafe.Sizeof(step{})))
	st := &step{Node: n, size: 1, cost: costs[n.Kind], scores: n.Kind == query.All || hasTerms(n)}
	for i, node := range n.Children {
		if i > 0 && n.Kind == query.Or && s.lacksTag(node) { // the order of the other steps must not depend on the shard
			st.size, st.cost, st.scores = st.size+1, max(st.cost, costs[query.Word]+1), true
			continue
		}
		child := s.plan(node)
		st.children = append(st.children, child)
		st.size, st.cost = st.size+child.size, max(st.cost, child.cost+1)
		st.scores = st.scores || child.scores && n.Kind != query.Not
	}
	rank := func(child *step) int {
		if child.size > max(st.size/2, fewSteps) {
			return -1
		}
		return child.cost
	}
	st.order = slices.Clone(st.children)
	slices.SortStableFunc(st.order, func(a, b *step) int { return cmp.Compare(rank(a), rank(b)) })
	return st
}

// lacksTag reports whether a node is a tag that the shard lacks. Of thousands of tags in a query, each tablet has few, and plans only these.
func (s *Search) lacksTag(n *query.Node) bool {
	if n.Kind != query.Word || s.view.index.Fields[n.Fields[0]].Type != schema.Tag {
		return false
	}
	s.spend(stepTime + len(n.Text))
	return s.view.fields[n.Fields[0]].tags.find(n.Text) == nil
}

// hasTerms reports whether a node looks for words or tags.
func hasTerms(n *query.Node) bool { return n.Kind >= query.Word && n.Kind <= query.Fuzzy }

// eachTerm calls fn for the terms below a step that can add to a score.
func (s *Search) eachTerm(st *step, fn func(*term)) {
	if hasTerms(st.Node) {
		for i := range s.terms(st) {
			fn(&st.terms[i])
		}
	}
	for _, child := range st.children {
		if st.scores {
			s.eachTerm(child, fn)
		}
	}
}
