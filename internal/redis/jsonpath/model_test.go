package jsonpath_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/jsontext"
)

// The model is a tree in memory. A path is a function from lists of nodes to lists of nodes, made up together with its text.

type node struct {
	kind     byte // one of 0tsn[{ for a number, a truth value, a string, null, an array and an object
	name     string
	text     string // of a scalar
	children []*node
}

func (n *node) String() string {
	var parts []string
	for _, c := range n.children {
		if n.kind == '{' {
			parts = append(parts, `"`+c.name+`":`+c.String())
		} else {
			parts = append(parts, c.String())
		}
	}
	switch n.kind {
	case '[':
		return "[" + strings.Join(parts, ",") + "]"
	case '{':
		return "{" + strings.Join(parts, ",") + "}"
	}
	return n.text
}

func (n *node) withDescendants() []*node {
	all := []*node{n}
	for _, c := range n.children {
		all = append(all, c.withDescendants()...)
	}
	return all
}

func order(a, b *node) (_ int, ok bool) {
	if a.kind == '0' && b.kind == '0' {
		x, _ := strconv.ParseFloat(a.text, 64)
		y, _ := strconv.ParseFloat(b.text, 64)
		return cmp.Compare(x, y), true
	}
	return cmp.Compare(strings.Trim(a.text, `"`), strings.Trim(b.text, `"`)), a.kind == b.kind && a.text != ""
}

func same(a, b *node) bool {
	if a.kind == '{' && b.kind == '{' {
		byName := func(a, b *node) int { return cmp.Compare(a.name, b.name) }
		return slices.EqualFunc(slices.SortedFunc(slices.Values(a.children), byName), slices.SortedFunc(slices.Values(b.children), byName),
			func(a, b *node) bool { return a.name == b.name && same(a, b) })
	}
	o, ok := order(a, b)
	return ok && o == 0 || a.kind == '[' && b.kind == '[' && slices.EqualFunc(a.children, b.children, same)
}

type generator struct {
	*rand.Rand
	root *node
}

var names = []string{"a", "b", "c", "d"}

func (g *generator) scalar() *node {
	all := []node{
		{kind: '0', text: "1"},
		{kind: '0', text: "1.0"},
		{kind: '0', text: "-2"},
		{kind: '0', text: "2.5"},
		{kind: 'n', text: "null"},
		{kind: 't', text: "true"},
		{kind: 't', text: "false"},
		{kind: 's', text: `"x"`},
		{kind: 's', text: `"x y"`},
		{kind: 's', text: `""`},
	}
	return &all[g.IntN(len(all))]
}

// value makes up a value. Its long strings put the containers around them into pieces.
func (g *generator) value(depth int) *node {
	switch {
	case depth < 3 && g.IntN(15) == 0:
		return &node{kind: 's', text: `"` + strings.Repeat("x", 1500<<g.IntN(3)) + `"`}
	case g.IntN(3) >= depth:
		return g.scalar()
	}
	n := &node{kind: "[{"[g.IntN(2)]}
	for _, i := range g.Perm(len(names))[:min(g.IntN(7), len(names))] {
		child := g.value(depth - 1)
		child.name, n.children = names[i], append(n.children, child)
	}
	return n
}

type selection func(n *node) []*node

func where(n *node, kinds string, keep func(i int, child *node) bool) (kept []*node) {
	for i, child := range n.children {
		if strings.IndexByte(kinds, n.kind) >= 0 && keep(i, child) {
			kept = append(kept, child)
		}
	}
	return kept
}

func (g *generator) selector(depth int) (string, selection) {
	switch name, i := names[g.IntN(len(names))], g.IntN(10)-5; g.IntN(4 + 2*min(depth, 1)) {
	case 0:
		return "'" + name + "'", func(n *node) []*node { return where(n, "{", func(_ int, c *node) bool { return c.name == name }) }
	case 1:
		return "*", func(n *node) []*node { return n.children }
	case 2:
		return fmt.Sprint(i), func(n *node) []*node {
			return where(n, "[", func(at int, _ *node) bool { return at == i || i < 0 && at == max(len(n.children)+i, 0) })
		}
	case 3:
		return g.slice()
	}
	text, holds := g.test(depth - 1)
	return "?" + text, func(n *node) []*node { return where(n, "[{", func(_ int, c *node) bool { return holds(c) }) }
}

func (g *generator) slice() (string, selection) {
	texts, step := [2]string{}, []int{1, 1, 2, -1, -2}[g.IntN(5)]
	bounds := [2]int{-99 * step, 99 * step}
	for i := range bounds {
		if g.IntN(2) == 0 {
			bounds[i] = g.IntN(10) - 5
			texts[i] = fmt.Sprint(bounds[i])
		}
	}
	return fmt.Sprintf("%s:%s:%d", texts[0], texts[1], step), func(n *node) (kept []*node) {
		start, end := bounds[0], bounds[1]
		if start < 0 {
			start += len(n.children)
		}
		if end < 0 {
			end += len(n.children)
		}
		between := where(n, "[", func(i int, _ *node) bool {
			return step > 0 && start <= i && i < end || step < 0 && end < i && i <= start
		})
		if step < 0 {
			slices.Reverse(between)
		}
		for i := 0; i < len(between); i += max(step, -step) {
			kept = append(kept, between[i])
		}
		return kept
	}
}

// segments makes up n segments.
func (g *generator) segments(n, depth int) (string, selection) {
	if n == 0 {
		return "", func(n *node) []*node { return []*node{n} }
	}
	var texts []string
	var selectors []selection
	for range 1 + g.IntN(3)/2 {
		text, s := g.selector(depth)
		texts, selectors = append(texts, text), append(selectors, s)
	}
	text, descends := "["+strings.Join(texts, ", ")+"]", g.IntN(3) == 0
	if len(texts) == 1 && strings.ContainsAny(texts[0][:1], "'*") && g.IntN(2) == 0 {
		text = "." + strings.Trim(texts[0], "'")
	}
	if descends {
		text = ".." + strings.TrimPrefix(text, ".")
	}
	restText, rest := g.segments(n-1, depth)
	return text + restText, func(n *node) (found []*node) {
		parents := []*node{n}
		if descends {
			parents = n.withDescendants()
		}
		for _, parent := range parents {
			for _, s := range selectors {
				for _, child := range s(parent) {
					found = append(found, rest(child)...)
				}
			}
		}
		return found
	}
}

func (g *generator) operand(depth int) (string, selection) {
	text, below := g.segments(g.IntN(3), depth)
	switch constant := g.scalar(); g.IntN(5) {
	case 0, 1:
		return constant.text, func(*node) []*node { return []*node{constant} }
	case 2:
		return "$" + text, func(*node) []*node { return below(g.root) }
	}
	return "@" + text, below
}

func (g *generator) test(depth int) (string, func(*node) bool) {
	choice := g.IntN(8)
	if choice < 2 && depth > 0 {
		x, first := g.test(depth - 1)
		y, second := g.test(depth - 1)
		z, third := g.test(depth - 1)
		if choice == 0 {
			return "(" + x + " || " + y + " && " + z + ")", func(n *node) bool { return first(n) || second(n) && third(n) }
		}
		return "(" + x + "&&!(" + y + "||" + z + "))", func(n *node) bool { return first(n) && !second(n) && !third(n) }
	}
	x, left := g.operand(depth)
	if choice == 2 {
		return x, func(n *node) bool { return len(left(n)) > 0 }
	}
	y, right := g.operand(depth)
	op := []string{"==", "!=", "<", "<=", ">", ">="}[g.IntN(6)]
	return x + op + y, func(n *node) (holds bool) {
		for _, a := range left(n) {
			for _, b := range right(n) {
				o, ok := order(a, b)
				if op == "==" || op == "!=" {
					holds = holds || same(a, b)
				} else {
					holds = holds || ok && strings.Contains(op, "<=>"[o+1:o+2])
				}
			}
		}
		return holds != (op == "!=")
	}
}

func TestPathsAgreeWithAModel(t *testing.T) {
	const documents, paths = 150, 30
	found := 0
	for seed := range uint64(documents) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 7))}
		g.root = g.value(3)
		d := newDocument(t, g.root.String(), 0)
		for range paths {
			text, model := g.segments(1+g.IntN(3), 2)
			d.Meter.Left = jsontext.MaxWork
			got, err := matches(t, d, "$"+text)
			if want := fmt.Sprint(model(g.root)); "["+got+"]" != want || err != nil {
				t.Fatalf("seed %d: $%s in %.500s:\n%.500s, %v\nwant %.500s", seed, text, g.root, got, err, want)
			}
			found += min(len(got), 1)
		}
	}
	if found < documents*paths/4 {
		t.Errorf("only %d paths have matches: the test checks too little", found)
	}
}
