package query

import (
	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// Query is a parsed query.
type Query struct {
	// Filter selects the documents. It is never nil.
	Filter *Node
	// Nearest, unless it is nil, keeps only the nearest of these documents.
	Nearest *Nearest
	// Distances lists the names under which Nearest and the nodes of the kind VectorRange yield distances. They differ from each other,
	// and from the names of all fields.
	Distances []string

	index   *schema.Index
	dialect int
	nodes   int // counts towards MaxNodes
}

// LastField returns the highest position of a field that the query uses, or 0.
func (q *Query) LastField() int {
	if q.Nearest != nil {
		return max(q.Nearest.Field, q.Filter.lastField())
	}
	return q.Filter.lastField()
}

func (n *Node) lastField() (last int) {
	if len(n.Fields) > 0 {
		last = n.Fields[len(n.Fields)-1]
	}
	for _, child := range n.Children {
		last = max(last, child.lastField())
	}
	return last
}

// Nearest is a KNN clause.
type Nearest struct {
	// K is the number of documents. It may be 0, or far above the number that exist.
	K int
	// Field is the position of a VECTOR field.
	Field int
	// Vector has the dimensions of the field, and is finite.
	Vector []float64
	// Distance is the name of the distance in results.
	Distance string
}

// Kind tells which documents a node matches.
type Kind uint8

// The kinds, with the members of Node that they use.
const (
	None Kind = iota
	All

	// And and Or have at least two Children. And also has Slop and InOrder.
	And
	Or
	// Not matches all documents that its only child does not match, including documents without the child's field.
	Not
	// Optional matches all documents. A document that matches its only child gets the child's score.
	Optional

	// Word matches documents that have the word or tag Text in one of the Fields. If Stem is set, then in fields without NOSTEM it also
	// matches the word Stem, and every word with that text.Stemmer.DocumentStem. Text is empty only to find empty values.
	Word
	// Prefix, Suffix and Infix match documents with a word or tag that begins with, ends with or contains Text, which is not empty.
	Prefix
	Suffix
	Infix
	// Fuzzy matches documents with a word within Edits edits of Text: see text.WithinEdits. It has only TEXT fields.
	Fuzzy

	// Range matches documents with a number from Min to Max, both included. Min is at most Max.
	Range
	// Circle matches documents with a place at most Radius metres from Centre, which is valid.
	Circle
	// Missing matches documents that lack a field with INDEXMISSING.
	Missing
	// VectorRange matches documents with a vector at a distance of at most Radius from Vector. It has Distance.
	VectorRange
)

// Node is a part of a query.
type Node struct {
	Kind     Kind
	Children []*Node
	// Fields holds positions in the index's Fields, in ascending order. For the kinds from Word on, it has some TEXT fields or one field
	// of another type, and none has NOINDEX. Nodes share these slices.
	Fields []int
	// Weight multiplies the node's score. It is 1 by default.
	Weight float64

	// Slop is the number of other words that may stand between those of the children, in total, or -1 for any. InOrder demands that the
	// words have the order of the children. A phrase has 0 and true. See Positional.
	Slop    int
	InOrder bool

	// Text and Stem are folded like the words or tags of the Fields.
	Text, Stem string
	Edits      int

	Min, Max float64
	Centre   geo.Point
	Radius   float64
	// Vector has the dimensions of the field, and is finite.
	Vector []float64
	// Distance is the name of the distance in results, or "" if they lack it.
	Distance string

	// phrase and attributed keep an And or an Or from being merged with its parent.
	phrase, attributed bool
}

// Positional reports whether the node is an And that looks at the positions of words. Then all leaves below it are words, parts of words
// or fuzzy words of TEXT fields, and all other nodes below it are And or Or.
func (n *Node) Positional() bool { return n.Kind == And && (n.Slop >= 0 || n.InOrder) }

// isPlain reports whether the node has a kind, and nothing that would be lost if its children took its place.
func (n *Node) isPlain(kind Kind) bool { return n.Kind == kind && !n.phrase && !n.attributed }

func newNode(kind Kind, children ...*Node) *Node {
	return &Node{Kind: kind, Children: children, Weight: 1, Slop: -1}
}
