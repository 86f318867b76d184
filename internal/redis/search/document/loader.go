package document

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// Form selects how the matches of a JSON path become one value.
type Form uint8

// The forms.
const (
	// First is the first match, as in the dialects 1 and 2. A boolean is 1 or 0, and an array or an object is its text.
	First Form = iota
	// Element is like First, but takes the first element of an array. Later dialects calculate with it.
	Element
	// Matches is the text of an array of all matches, which later dialects show.
	Matches
)

// Field is something that a command asks of each document.
type Field struct {
	// path is the field of a hash. For JSON it is empty if the field is never there.
	path     string
	jsonPath jsonpath.Path
	numeric  bool
	form     Form
}

// NewField returns the Field for the name of a field of the index, a field of a hash, or a JSON path. As in Redis, that must begin with $,
// and any other name is always missing. m counts the work of compiling a path.
func NewField(x *schema.Index, name string, form Form, m *jsontext.Meter) (f Field, err error) {
	switch i, indexed := x.Field(name); {
	case indexed:
		return Field{x.Fields[i].Path, x.Fields[i].JSONPath, x.Fields[i].Type == schema.Numeric, form}, nil
	case x.On == schema.Hash:
		return Field{path: name}, nil
	case !strings.HasPrefix(name, "$"):
		return Field{}, nil
	}
	f = Field{path: name, form: form}
	path, err := jsonpath.Compile([]byte(name), m)
	f.jsonPath = schema.SearchPath(name, path, m)
	return f, err
}

// Loader reads documents for one search. It keeps the latest one open, so several of its values cost one read of the key.
//
// An error means that the store lacks a document, or that a path takes too much work or memory. Its text is the whole error reply.
type Loader struct {
	view  eval.Placed
	index *schema.Index

	source source
	isOpen bool
	place  shard.Place
	held   int // the memory of the values of the open document
	vector []float64
}

// NewLoader returns a Loader for the documents of an index in a view.
func NewLoader(v eval.Placed, x *schema.Index) *Loader { return &Loader{view: v, index: x} }

// Close closes the open document. The next use reads its key again, which the view may count as an access.
func (l *Loader) Close() {
	l.view.Hold(-l.held)
	l.isOpen, l.held = false, 0
}

func (l *Loader) open(at shard.Place) error {
	if l.isOpen && l.place == at {
		return nil
	}
	l.Close()
	if l.place, l.isOpen = at, l.source.open(l.view, l.index.On, at); !l.isOpen {
		return l.fail("internal error: the index has a document that the store lacks")
	}
	return nil
}

// fail returns an error about the latest document.
func (l *Loader) fail(problem any) error {
	return fmt.Errorf("ERR %v (key %.64q)", problem, l.place.Key)
}

// Vector returns the vectors of a document in the field at a position, one after the other. They are valid until the next call.
func (l *Loader) Vector(at shard.Place, field int) (vector []float64, err error) {
	if err := l.open(at); err != nil {
		return nil, err
	}
	if l.vector, err = l.source.appendVector(l.vector[:0], l.index.On, &l.index.Fields[field], MaxIndexed); err != nil {
		return nil, l.fail(err)
	}
	l.hold(8 * len(l.vector))
	if len(l.vector) == 0 {
		return nil, l.fail("internal error: the index has a vector that the store lacks")
	}
	return l.vector, nil
}

// EachField calls fn for all fields of a hash. name and value are valid during the call.
func (l *Loader) EachField(at shard.Place, fn func(name, value []byte)) error {
	if err := l.open(at); err != nil {
		return err
	}
	l.source.hash.Each(func(name, value []byte, _ int64) bool {
		l.view.Spend(fieldWork)
		fn(name, value)
		return true
	})
	return nil
}

// Value returns a value of a document. That of a NUMERIC field is a number. Its memory is counted until another document is opened.
func (l *Loader) Value(at shard.Place, f *Field) (shard.Value, error) {
	if err := l.open(at); err != nil {
		return shard.Value{}, err
	}
	if l.index.On == schema.JSON {
		return l.jsonValue(f)
	}
	return l.source.fieldValue(f.path, f.numeric), nil
}

// fieldValue returns a field of the hash. If numeric is set, it converts a number.
func (s *source) fieldValue(name string, numeric bool) shard.Value {
	value, found := s.field(name)
	if !found {
		return shard.Value{}
	}
	if numeric {
		if n, ok := eval.ParseScore(value); ok {
			return shard.NumberValue(n)
		}
	}
	return shard.TextValue(value)
}

func (l *Loader) jsonValue(f *Field) (value shard.Value, err error) {
	switch {
	case f.path == "":
	case f.form == Matches:
		value, err = l.matches(f)
	default:
		value = l.first(f)
	}
	if l.source.json.Err() != nil {
		return shard.Value{}, l.fail(l.source.incomplete(nil))
	}
	return value, err
}

func (l *Loader) first(f *Field) shard.Value {
	v := l.source.firstMatch(&f.jsonPath)
	if f.form == Element && v.Kind() == jsontext.Array {
		v = l.source.json.Child(v, jsondoc.Step{})
	}
	l.hold(v.Size())
	return l.source.value(v)
}

func (s *source) firstMatch(path *jsonpath.Path) (v jsondoc.Value) {
	path.Each(&s.json, func(_ []jsondoc.Step, match jsondoc.Value) bool {
		v = match
		return false
	})
	return v
}

// value converts a match, which may be nil, to the form First.
func (s *source) value(v jsondoc.Value) shard.Value {
	switch kind := v.Kind(); {
	case v == nil:
		return shard.Value{}
	case kind == jsontext.Null:
		return shard.Value{Kind: shard.Null}
	case kind == jsontext.Boolean && v[0] == 't':
		return shard.NumberValue(1)
	case kind == jsontext.Boolean:
		return shard.NumberValue(0)
	case kind.IsNumber():
		return shard.NumberValue(s.number(v))
	case kind == jsontext.String:
		return shard.TextValue(s.content(v))
	}
	return shard.TextValue(s.json.Text(v))
}

func (l *Loader) matches(f *Field) (_ shard.Value, err error) {
	doc, memory := &l.source.json, l.view.Memory()
	var text []byte
	f.jsonPath.Each(doc, func(_ []jsondoc.Step, match jsondoc.Value) bool {
		size := len(",") + match.Size()
		if len(text)+size > memory.Reply {
			err = l.fail(memory.Named(fmt.Sprintf("the matches of %.64s would take more than %d bytes", f.path, memory.Reply)))
			return false
		}
		l.hold(size)
		text = doc.AppendText(append(text, ','), match)
		return doc.Meter.Spend(size / 4)
	})
	if text == nil || err != nil {
		return shard.Value{}, err
	}
	text[0] = '['
	return shard.TextValue(append(text, ']')), nil
}

func (l *Loader) hold(bytes int) {
	l.held += bytes
	l.view.Hold(bytes)
}
