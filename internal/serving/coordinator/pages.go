package coordinator

import (
	"bytes"

	"github.com/tidwall/btree"

	"github.com/quorddb/quord/internal/replica/txn"
)

// pages holds the known ranges of one collection's elements. The zero value knows none.
type pages struct {
	// marks divides the names into ranges. Each mark describes the names from its own up to the next one.
	marks btree.Map[string, mark]
	bytes int
}

type mark struct {
	known   bool // the range has no element, except perhaps at its beginning
	present bool // there is one, with this value
	value   []byte
}

// markBytes is about the memory for a mark, without its name and value.
const markBytes = 64

// get returns the mark for a name. It is present only if the element exists.
func (p *pages) get(name string) (m mark) {
	p.marks.Descend(name, func(at string, found mark) bool {
		if m = found; at != name {
			m = mark{known: found.known}
		}
		return false
	})
	return m
}

// set records that the elements of a range are exactly those in a list. It copies them.
func (p *pages) set(r txn.Range, list []txn.Element) {
	if !r.Before(r.Lower) {
		return
	}
	if r.Upper != "" {
		p.put(r.Upper, p.get(r.Upper))
	}
	var old []string
	p.marks.Ascend(r.Lower, func(name string, _ mark) bool {
		if r.Before(name) {
			old = append(old, name)
		}
		return r.Before(name)
	})
	for _, name := range old {
		p.remove(name)
	}
	p.put(r.Lower, mark{known: true})
	for _, e := range list {
		p.put(string(e.Key), mark{known: true, present: true, value: bytes.Clone(e.Value)})
	}
	p.join(r.Lower)
	if r.Upper != "" {
		p.join(r.Upper)
	}
}

// join removes a mark that says the same as the one before it.
func (p *pages) join(name string) {
	if m, _ := p.marks.Get(name); !m.present {
		p.remove(name)
		if p.get(name).known != m.known {
			p.put(name, m)
		}
	}
}

func (p *pages) put(name string, m mark) {
	p.bytes += markBytes + len(name) + len(m.value)
	if old, replaced := p.marks.Set(name, m); replaced {
		p.bytes -= markBytes + len(name) + len(old.value)
	}
}

func (p *pages) remove(name string) {
	if old, found := p.marks.Delete(name); found {
		p.bytes -= markBytes + len(name) + len(old.value)
	}
}

// edit makes a change of the collection.
func (p *pages) edit(e txn.Edit) {
	switch e.Kind {
	case txn.Put:
		p.set(txn.Point(string(e.Key)), []txn.Element{{Key: e.Key, Value: e.Value}})
	case txn.Delete:
		p.set(txn.Point(string(e.Key)), nil)
	case txn.DeleteRange:
		p.set(txn.Range{Lower: string(e.Key), Upper: string(e.Value)}, nil)
	}
}

// visit calls fn for the known elements of a range, and gap for the unknown parts between them, until fn returns false. It reports whether
// it has reached the end.
func (p *pages) visit(r txn.Range, descend bool, fn func(name string, value []byte) bool, gap func(txn.Range)) bool {
	switch {
	case !r.Before(r.Lower):
		return true
	case descend:
		return p.descend(r, fn, gap)
	}
	from, known, more := r.Lower, p.get(r.Lower).known, true
	p.marks.Ascend(r.Lower, func(name string, m mark) bool {
		if !r.Before(name) {
			return false
		}
		if !known && from < name {
			gap(txn.Range{Lower: from, Upper: name})
		}
		from, known = name, m.known
		more = !m.present || fn(name, m.value)
		return more
	})
	if more && !known {
		gap(txn.Range{Lower: from, Upper: r.Upper})
	}
	return more
}

func (p *pages) descend(r txn.Range, fn func(name string, value []byte) bool, gap func(txn.Range)) bool {
	to, more, reached := r.Upper, true, false
	step := func(name string, m mark) bool {
		switch {
		case !r.Before(name):
			return true
		case !m.known:
			gap(txn.Range{Lower: max(name, r.Lower), Upper: to})
		case m.present && name >= r.Lower:
			more = fn(name, m.value)
		}
		to, reached = name, name <= r.Lower
		return more && !reached
	}
	if r.Upper == "" {
		p.marks.Reverse(step)
	} else {
		p.marks.Descend(r.Upper, step)
	}
	if more && !reached {
		gap(txn.Range{Lower: r.Lower, Upper: to})
	}
	return more
}

// empty reports whether a range is known to have no elements.
func (p *pages) empty(r txn.Range) bool {
	known := true
	return p.visit(r, false, func(string, []byte) bool { return false }, func(txn.Range) { known = false }) && known
}
