package jsonpath

import (
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// Path is a compiled path. The zero value is "$".
type Path struct {
	// Legacy is set for a path that is no JSONPath.
	Legacy   bool
	segments []segment
}

// segment selects children of a value, or of the value and all its descendants.
type segment struct {
	descends  bool
	selectors []selector
}

// selector selects children of a value.
type selector interface {
	// each calls yield for the selected children of v. It returns false as soon as yield does.
	each(w *walker, v jsondoc.Value, yield visitor) bool
}

type visitor = func(s jsondoc.Step, child jsondoc.Value) bool

// IsRoot reports whether the path is "$" or ".".
func (p Path) IsRoot() bool { return len(p.segments) == 0 }

// Parent splits a path that consists only of single names and indexes. name is the last one, or nil for an index. ok is false for
// the root, and for all other paths.
func (p Path) Parent() (parent Path, name []byte, ok bool) {
	for i, s := range p.segments {
		name, parent.segments = nil, p.segments[:i]
		switch only := s.selectors[0].(type) {
		case member:
			name = only
		case index:
		default:
			return Path{}, nil, false
		}
		if s.descends || len(s.selectors) > 1 {
			return Path{}, nil, false
		}
	}
	return parent, name, !p.IsRoot()
}

// Each calls yield for the matches in a document, until yield returns false or the document's Meter is exhausted. The steps lead from
// the root to the match, and are valid only during the call. yield must not change the document.
func (p Path) Each(d *jsondoc.Document, yield func(steps []jsondoc.Step, v jsondoc.Value) bool) {
	if p.IsRoot() {
		yield(nil, d.Root)
		return
	}
	w := &walker{doc: d}
	w.steps = w.room[:0]
	w.walk(d.Root, p.segments, func(v jsondoc.Value) bool { return yield(w.steps, v) })
	w.hold(-w.held)
}

// stepWork is the work of applying a selector or a test to a value, apart from reading it.
const stepWork = 64

// walker evaluates a path, depth first.
type walker struct {
	doc      *jsondoc.Document
	steps    []jsondoc.Step // to the current value
	room     [4]jsondoc.Step
	patterns map[string]pattern
	// held is the memory of the patterns, and onePass the part of it for one-pass programs.
	held, onePass int
}

// step counts a step, and reports whether the evaluation may go on.
func (w *walker) step() bool { return w.doc.Meter.Spend(stepWork) }

// walk calls yield for the matches of segments below v. It returns false as soon as yield does, or the Meter is exhausted.
func (w *walker) walk(v jsondoc.Value, segments []segment, yield func(jsondoc.Value) bool) bool {
	switch {
	case !w.step():
		return false
	case len(segments) == 0:
		return yield(v)
	case !v.Kind().IsContainer():
		return true
	}
	enter := func(s jsondoc.Step, child jsondoc.Value, rest []segment) bool {
		w.steps = append(w.steps, s)
		more := w.walk(child, rest, yield)
		w.steps = w.steps[:len(w.steps)-1]
		return more
	}
	selected := func(s jsondoc.Step, child jsondoc.Value) bool { return enter(s, child, segments[1:]) }
	for _, s := range segments[0].selectors {
		if !w.step() || !s.each(w, v, selected) {
			return false
		}
	}
	return !segments[0].descends || w.doc.Each(v, 0, func(s jsondoc.Step, child jsondoc.Value) bool { return enter(s, child, segments) })
}

// child calls yield for one child, if it exists.
func (w *walker) child(v jsondoc.Value, s jsondoc.Step, yield visitor) bool {
	if child := w.doc.Child(v, s); child != nil {
		return yield(s, child)
	}
	return w.step()
}

// member selects the member with a name, which is a canonical text.
type member []byte

func (m member) each(w *walker, v jsondoc.Value, yield visitor) bool {
	return w.child(v, jsondoc.Step{Name: m}, yield)
}

// index selects an element. A negative one counts from the end.
type index int

func (i index) each(w *walker, v jsondoc.Value, yield visitor) bool {
	if i < 0 && v.Kind() == jsontext.Array {
		i = max(i+index(w.doc.Len(v)), 0)
	}
	return w.child(v, jsondoc.Step{Index: int(i)}, yield)
}

// wildcard selects all children.
type wildcard struct{}

func (wildcard) each(w *walker, v jsondoc.Value, yield visitor) bool { return w.doc.Each(v, 0, yield) }

// slice selects the elements from start up to, but not including, end. Negative bounds count from the end of the array.
type slice struct{ start, end, step int }

func (s slice) each(w *walker, v jsondoc.Value, yield visitor) bool {
	if v.Kind() != jsontext.Array || s.step == 0 {
		return true
	}
	n, lowest := w.doc.Len(v), 0
	if s.step < 0 {
		lowest = -1
	}
	clamp := func(i int) int {
		if i < 0 {
			i += n
		}
		return min(max(i, lowest), lowest+n)
	}
	start, end, more := clamp(s.start), clamp(s.end), true
	if s.step == 1 { // one scan instead of a search for each element
		w.doc.Each(v, start, func(s jsondoc.Step, child jsondoc.Value) bool {
			more = s.Index >= end || yield(s, child)
			return more && s.Index+1 < end
		})
		return more
	}
	for i := start; more && (s.step > 0 && i < end || s.step < 0 && i > end); i += s.step {
		more = w.child(v, jsondoc.Step{Index: i}, yield)
	}
	return more
}

// filter selects the children that pass a test.
type filter struct{ test test }

func (f filter) each(w *walker, v jsondoc.Value, yield visitor) bool {
	return w.doc.Each(v, 0, func(s jsondoc.Step, child jsondoc.Value) bool {
		passes := f.test.holds(w, child)
		return w.step() && (!passes || yield(s, child))
	})
}
