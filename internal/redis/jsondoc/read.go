package jsondoc

import (
	"bytes"

	"github.com/quorddb/quord/internal/redis/jsontext"
)

// Len returns the number of children of an array or an object, or the number of bytes of a string.
func (d *Document) Len(v Value) (n int) {
	if v.isReference() {
		return v.reference().length
	}
	if d.Meter.Spend(len(v)); v.Kind() == jsontext.String {
		return len(jsontext.Unquote(v))
	}
	for c := jsontext.Children(v); c.Next(); {
		n++
	}
	return n
}

// Child returns the child of v at a step, or nil if v has none.
func (d *Document) Child(v Value, s Step) (child Value) {
	switch kind := v.Kind(); {
	case s.Name == nil && (kind != jsontext.Array || s.Index < 0), s.Name != nil && kind != jsontext.Object:
	case !v.isReference():
		if c, found := d.seek(v, s); found {
			return c.Value
		}
	case s.Name == nil:
		d.scan(v.reference().items, s.Index, func(item []byte) bool {
			child = item
			return false
		})
	default:
		t := v.reference().members
		m, _, _ := find(d.readBucket(&t, t.bucketOf(s.Name)), s.Name)
		return m.value
	}
	return child
}

// seek returns a cursor at a child of a text, or after the last one.
func (d *Document) seek(text Value, s Step) (c jsontext.Cursor, found bool) {
	c = jsontext.Children(text)
	for i := 0; !found && c.Next(); i++ {
		found = s.Name == nil && i == s.Index || s.Name != nil && bytes.Equal(c.Name, s.Name)
	}
	d.Meter.Spend(childWork + c.End + len(s.Name))
	return c, found
}

// Each calls yield for the children of v in their order; for an array, from an index on. A scalar has none. Each returns false as
// soon as yield does. yield must not change v.
func (d *Document) Each(v Value, from int, yield func(s Step, child Value) bool) bool {
	switch kind := v.Kind(); {
	case !kind.IsContainer():
		return true
	case !v.isReference():
		d.Meter.Spend(len(v))
		for c, i := jsontext.Children(v), 0; c.Next(); i++ {
			if i >= from && !yield(Step{c.Name, i}, c.Value) {
				return false
			}
		}
		return true
	case kind == jsontext.Array:
		i := from - 1
		return d.scan(v.reference().items, from, func(item []byte) bool {
			i++
			return yield(Step{Index: i}, item)
		})
	}
	r := v.reference()
	return d.eachMember(&r, func(name []byte, child Value) bool { return yield(Step{Name: name}, child) })
}

// Text returns the canonical text of a value. It must not be modified.
func (d *Document) Text(v Value) []byte {
	if !v.isReference() {
		return v
	}
	text := d.AppendText(make([]byte, 0, v.Size()), v)
	if d.damaged && v.Kind() == jsontext.String { // the remaining fragments may end within an escape
		return []byte(`""`)
	}
	return text
}

// AppendText appends the canonical text of a value.
func (d *Document) AppendText(dst []byte, v Value) []byte {
	if !v.isReference() {
		return append(dst, v...)
	}
	r := v.reference()
	if r.kind == jsontext.String {
		dst = append(dst, '"')
		d.scan(r.items, 0, func(fragment []byte) bool {
			dst = append(dst, fragment...)
			return true
		})
		return append(dst, '"')
	}
	brackets := "[]"
	if r.kind == jsontext.Object {
		brackets = "{}"
	}
	d.Meter.Spend(childWork * r.length)
	dst = append(dst, brackets[0])
	start := len(dst)
	d.Each(v, 0, func(s Step, child Value) bool {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		if s.Name != nil {
			dst = append(append(dst, s.Name...), ':')
		}
		dst = d.AppendText(dst, child)
		return true
	})
	return append(dst, brackets[1])
}

// Equal reports whether two values are equal, in whatever order their members are. sameKind makes 1 differ from 1.0. The result is false
// once the Meter is exhausted.
func (d *Document) Equal(a, b Value, sameKind bool) bool {
	switch kind := a.Kind(); {
	case !d.Meter.Spend(childWork):
		return false
	case kind.IsNumber() && b.Kind().IsNumber() && (kind == jsontext.Float || b.Kind() == jsontext.Float):
		d.Meter.Spend(jsontext.NumberWork(a) + jsontext.NumberWork(b))
		return (kind == b.Kind() || !sameKind) && jsontext.ReadNumber(a).Compare(jsontext.ReadNumber(b)) == 0
	case kind != b.Kind():
		return false
	case !kind.IsContainer():
		return a.Size() == b.Size() && d.Meter.Spend(a.Size()/8) && bytes.Equal(d.Text(a), d.Text(b))
	}
	return d.Len(a) == d.Len(b) && d.Each(a, 0, func(s Step, child Value) bool { return d.Equal(child, d.Child(b, s), sameKind) })
}
