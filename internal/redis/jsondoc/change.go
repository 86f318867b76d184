package jsondoc

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// New returns the value for a canonical text. The caller puts it into the document.
func (d *Document) New(text []byte) Value {
	if len(text) <= maxText {
		return text
	}
	r, _ := d.spread(text)
	return r.encode()
}

// spread stores the string, array or object at the beginning of b in pieces, and returns the length of its text. It looks at most
// maxText bytes ahead, so nested values take linear time.
func (d *Document) spread(b []byte) (r reference, end int) {
	if r.kind = jsontext.KindOf(b); r.kind == jsontext.String {
		r.size, end = len(`""`), jsontext.End(b)
		d.extend(&r, b[:end])
		return r, end
	}
	var children []byte
	for end = 1; b[end] != ']' && b[end] != '}'; r.length++ {
		if b[end] == ',' {
			end++
		}
		m := member{serial: uint64(r.length) + 1}
		if r.kind == jsontext.Object {
			m.name = b[end : end+jsontext.End(b[end:])]
			end += len(m.name) + len(":")
		}
		n := jsontext.End(b[end:min(end+maxText, len(b))])
		if m.value = b[end : end+n]; n == 0 {
			var child reference
			child, n = d.spread(b[end:])
			m.value = child.encode()
		}
		d.Meter.Spend(childWork + min(n, maxText))
		if end += n; r.kind == jsontext.Object {
			children = m.append(children)
		} else {
			children = codec.AppendBlob(children, m.value)
		}
	}
	if r.size = end + 1; r.kind == jsontext.Object {
		r.members = d.newTable(children)
	} else {
		d.splice(&r.items, 0, 0, children)
	}
	return r, r.size
}

// settle returns the value for a changed reference: its text, if that has become short.
func (d *Document) settle(r *reference) Value {
	v := r.encode()
	if r.size > maxText/2 {
		return v
	}
	text := d.Text(v)
	d.Drop(v)
	return text
}

// Drop deletes the pieces of a value that leaves the document.
func (d *Document) Drop(v Value) {
	if !v.isReference() {
		return
	}
	switch r := v.reference(); r.kind {
	case jsontext.Object:
		d.dropTable(&r.members)
	case jsontext.Array:
		d.spliceArray(&r, 0, r.length, nil)
	default:
		d.splice(&r.items, 0, r.items.root.count, nil)
	}
}

// Replace drops a value and returns that of a text. Both may be nil.
func (d *Document) Replace(v Value, text []byte) Value {
	d.Drop(v)
	return d.New(text)
}

// Update replaces the value at a path by the result of change, which removes it by returning nil. If there is no such value, Update
// does nothing.
func (d *Document) Update(path []Step, change func(v Value) Value) {
	d.Root = d.update(d.Root, path, change)
}

func (d *Document) update(v Value, path []Step, change func(v Value) Value) Value {
	switch {
	case v == nil:
		return nil
	case len(path) == 0:
		return change(v)
	}
	return d.Change(v, path[0], func(child Value) Value { return d.update(child, path[1:], change) })
}

// Change returns parent with the result of change in the place of a child. nil stands for an absent child, so change removes one, or
// adds a member at the end of an object. It must not add anything to another kind of value. change consumes the old child.
func (d *Document) Change(parent Value, s Step, change func(child Value) Value) Value {
	old := d.Child(parent, s)
	child := change(old)
	var r reference
	switch {
	case bytes.Equal(old, child):
		return parent
	case parent.isReference():
		r = parent.reference()
	case child.isReference():
		r, _ = d.spread(parent)
	default:
		if s.Name != nil && child != nil {
			child = slices.Concat(s.Name, []byte(":"), []byte(child))
		}
		c, _ := d.seek(parent, s)
		return d.spliceText(parent, c.Start, c.End, child)
	}
	label := 0
	if s.Name != nil {
		label = len(s.Name) + len(":")
		d.putMember(&r.members, s.Name, child)
	} else if child != nil {
		d.splice(&r.items, s.Index, 1, codec.AppendBlob(nil, child))
	} else {
		d.splice(&r.items, s.Index, 1, nil)
	}
	if old != nil {
		r.grow(-1, -label-old.Size())
	}
	if child != nil {
		r.grow(1, label+child.Size())
	}
	return d.settle(&r)
}

// Splice returns an array in which texts replace remove elements from an index on. These elements must exist.
func (d *Document) Splice(array Value, index, remove int, texts ...[]byte) Value {
	if array.isReference() {
		r := array.reference()
		d.spliceArray(&r, index, remove, texts)
		return d.settle(&r)
	}
	first, _ := d.seek(array, Step{Index: index})
	after, _ := d.seek(array, Step{Index: index + remove})
	return d.spliceText(array, first.Start, after.Start, bytes.Join(texts, []byte(",")))
}

func (d *Document) spliceArray(r *reference, index, remove int, texts [][]byte) {
	if left := remove; left > 0 {
		d.Meter.Spend(childWork * remove)
		d.scan(r.items, index, func(item []byte) bool {
			r.grow(-1, -Value(item).Size())
			d.Drop(item)
			left--
			return left > 0
		})
	}
	var insert []byte
	for _, text := range texts {
		r.grow(1, len(text))
		insert = codec.AppendBlob(insert, d.New(text))
	}
	d.splice(&r.items, index, remove, insert)
}

// spliceText returns the container in which some children, or none, replace those between two offsets. It repairs the commas.
func (d *Document) spliceText(container Value, from, to int, children []byte) Value {
	bracket, comma := len(container)-1, []byte(",")
	text := append(make([]byte, 0, len(container)-(to-from)+len(children)+2), container[0])
	for _, part := range [...][]byte{bytes.TrimSuffix(container[1:from], comma), children, bytes.TrimPrefix(container[to:bracket], comma)} {
		if len(part) > 0 && len(text) > 1 {
			text = append(text, ',')
		}
		text = append(text, part...)
	}
	d.Meter.Spend(len(text) / 2)
	return d.New(append(text, container[bracket]))
}

// Concat returns a string with that of a text at its end.
func (d *Document) Concat(s Value, text []byte) Value {
	if !s.isReference() {
		d.Meter.Spend((len(s) + len(text)) / 2)
		return d.New(slices.Concat([]byte(s[:len(s)-1]), text[1:]))
	}
	r := s.reference()
	d.extend(&r, text)
	return r.encode()
}

// extend adds the fragments of a text to a string.
func (d *Document) extend(r *reference, text []byte) {
	d.Meter.Spend(len(text))
	var fragments []byte
	for fragment := range slices.Chunk(text[1:len(text)-1], pieceSize) {
		fragments = codec.AppendBlob(fragments, fragment)
	}
	d.splice(&r.items, r.items.root.count, 0, fragments)
	r.size, r.length = r.size+len(text)-len(`""`), r.length+len(jsontext.Unquote(text))
}
