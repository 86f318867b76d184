package query

import (
	"fmt"
	"strconv"
	"strings"
)

var groupNames = map[Kind]string{And: "and", Or: "or", Not: "not", Optional: "optional"}

// String returns the tree for a person to read, with the names of the fields. A stem follows its word after a +, and a weight after a ^:
//
//	and(title,body:boats+boat^2 not(colour:red) price:[10 +Inf]) nearest(3 v [1 0] as distance)
func (q *Query) String() string {
	b := q.appendNode(nil, q.Filter)
	if n := q.Nearest; n != nil {
		b = fmt.Appendf(b, " nearest(%d %s %v as %s)", n.K, q.index.Fields[n.Field].Name, n.Vector, n.Distance)
	}
	return string(b)
}

func (q *Query) appendNode(b []byte, n *Node) []byte {
	if len(n.Children) > 0 {
		b = q.appendGroup(b, n)
	} else {
		b = append(q.appendFields(b, n), describeLeaf(n)...)
	}
	if n.Weight != 1 {
		b = fmt.Appendf(b, "^%v", n.Weight)
	}
	return b
}

func (q *Query) appendGroup(b []byte, n *Node) []byte {
	b = append(b, groupNames[n.Kind]...)
	if n.Slop >= 0 {
		b = fmt.Appendf(b, "/slop=%d", n.Slop)
	}
	if n.InOrder {
		b = append(b, "/inorder"...)
	}
	separator := byte('(')
	for _, child := range n.Children {
		b, separator = q.appendNode(append(b, separator), child), ' '
	}
	return append(b, ')')
}

func (q *Query) appendFields(b []byte, n *Node) []byte {
	for _, position := range n.Fields {
		b = append(append(b, q.index.Fields[position].Name...), ',')
	}
	if len(n.Fields) > 0 {
		b[len(b)-1] = ':'
	}
	return b
}

func describeLeaf(n *Node) string {
	word := quote(n.Text)
	switch n.Kind {
	case All:
		return "all"
	case Word:
		if n.Stem != "" {
			return word + "+" + quote(n.Stem)
		}
		return word
	case Prefix:
		return word + "*"
	case Suffix:
		return "*" + word
	case Infix:
		return "*" + word + "*"
	case Fuzzy:
		return strings.Repeat("%", n.Edits) + word + strings.Repeat("%", n.Edits)
	case Range:
		return fmt.Sprintf("[%v %v]", n.Min, n.Max)
	case Circle:
		return fmt.Sprintf("circle(%v %v %vm)", n.Centre.Longitude, n.Centre.Latitude, n.Radius)
	case Missing:
		return "missing()"
	case VectorRange:
		if n.Distance != "" {
			return fmt.Sprintf("within(%v %v as %s)", n.Radius, n.Vector, n.Distance)
		}
		return fmt.Sprintf("within(%v %v)", n.Radius, n.Vector)
	}
	return "none"
}

// quote returns a word in quotes, unless it has only the bytes of plain words.
func quote(word string) string {
	if word != "" && wordLength(word, "") == len(word) && !strings.Contains(word, `\`) {
		return word
	}
	return strconv.Quote(word)
}
