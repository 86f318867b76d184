package rdb

import "math"

// From version 15 on, hashes with the same fields may share their names, as a template. A file has each template once, before its keys:
//
//	recordTemplate  id  count  texts
//
// A payload has the names itself: 0 and a listpack as text, or 1, a count and texts. The values of the types:
//
//	29  names, a listpack as text with an id that means nothing and the values
//	30  a listpack as text with the id of a template and the values
//	31  names, the values as texts
//	32  id of a template, the values as texts
const (
	packedNames = 0
	plainNames  = 1
)

// template holds the names of fields as texts.
type template []byte

// plainTemplate decodes a count and as many names.
func (r *reader) plainTemplate() (names template) {
	var t text
	for n := r.count(1); n > 0 && r.err == nil; n-- {
		r.text(&t)
		names = appendText(names, t.bytes)
	}
	return names
}

// ownTemplate decodes the names in a payload.
func (r *reader) ownTemplate() (names template) {
	switch r.number() {
	case plainNames:
		return r.plainTemplate()
	case packedNames:
		var t text
		p := newListpack(r.name())
		for p.read(&t) {
			names = appendText(names, t.bytes)
		}
		if !p.bad {
			return names
		}
	}
	r.fail(ErrFormat)
	return nil
}

// templateFields decodes a hash with a template until yield returns false.
func (r *reader) templateFields(encoding byte, yield func(Field) bool) {
	var names template
	var values pack
	var t text
	switch encoding {
	case typeHashTemplatePack, typeHashTemplate:
		names = r.ownTemplate()
	case typeHashShared:
		names = r.templates[r.number()]
	}
	packed := encoding == typeHashTemplatePack || encoding == typeHashSharedPack
	if packed {
		if values = newListpack(r.name()); !values.read(&t) || !t.isNumber {
			r.fail(ErrFormat)
		}
	}
	if encoding == typeHashSharedPack {
		names = r.templates[uint64(t.number)]
	}
	for next := (reader{b: names, left: math.MaxInt}); len(next.b) > 0 && r.err == nil; {
		if !packed {
			r.text(&t)
		} else if !values.read(&t) {
			r.fail(ErrFormat)
		}
		if r.err != nil || !yield(Field{Name: next.name(), Value: t.bytes}) {
			return
		}
	}
	if len(names) == 0 || len(values.rest) > 0 {
		r.fail(ErrFormat)
	}
}
