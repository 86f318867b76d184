package document

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

const (
	// MaxIndexed bounds the bytes of the indexed values of one document. Each value counts valueBytes more, and a vector 8 bytes for each
	// dimension. So much takes about ten seconds, for which the searches of the tablet wait.
	MaxIndexed = 256 << 20
	valueBytes = 24
	// maxKept is the size of the largest document that a Reader keeps, to reuse its memory.
	maxKept = 64 << 10
	// maxPoint is the length of the longest GEO value, as in Redis.
	maxPoint = 128
)

var (
	errTooLarge = fmt.Errorf("the indexed values of a document may take at most %d bytes", MaxIndexed)
	errNoMemory = errors.New(shard.TooLarge)
	errTooSlow  = errors.New("the JSON paths take too much work in this document")
)

// Reader reads the documents of one index.
type Reader struct {
	index    *schema.Index
	source   source
	document shard.Document
	fields   []shard.Values
	size     int // of the values so far, towards the limit
	limit    int
}

// NewReader returns the Reader of an index. A document fails if its values exceed limit bytes, or MaxIndexed. 0 means MaxIndexed.
func NewReader(x *schema.Index, limit int64) *Reader {
	return &Reader{index: x, limit: int(min(cmp.Or(limit, MaxIndexed), MaxIndexed))}
}

// Read returns the document in a place, which is valid until the next call. found is false if there is no key, or one of another type.
// It is also false if the FILTER rejects the key, but see shard.Excluded. Read does not check the prefixes of the index.
func (r *Reader) Read(v eval.Placed, at shard.Place) (d *shard.Document, found bool) {
	defer func() { r.source = source{} }() // an idle Reader must not keep a snapshot
	if !r.source.open(v, r.index.On, at) {
		return nil, false
	}
	if r.fields == nil {
		r.fields = make([]shard.Values, len(r.index.Fields))
	}
	stored := &r.source.store.record
	r.document, r.size = shard.Document{Place: at, ExpireAt: stored.ExpireAt, FieldsExpireAt: stored.PartsExpireAt}, 0
	r.document.Failure = r.applyRules()
	if r.document.Failure != "" {
		return &r.document, r.document.Failure != shard.Excluded || stored.PartsExpireAt != 0
	}
	for i := range r.fields {
		f, values := &r.index.Fields[i], &r.fields[i]
		clear(values.Texts)
		*values = shard.Values{Texts: values.Texts[:0], Numbers: values.Numbers[:0], Points: values.Points[:0]}
		if err := r.readField(f, values); err != nil {
			r.document.Failure, r.fields = fmt.Sprintf("Field `%.64s`: %v", f.Name, err), nil
			break
		}
	}
	if r.size > maxKept {
		large := r.document
		large.Fields, r.fields = r.fields, nil
		return &large, true
	}
	r.document.Fields = r.fields
	return &r.document, true
}

func (r *Reader) readField(f *schema.Field, to *shard.Values) (err error) {
	switch {
	case f.NoIndex && !shard.HasValues(f):
		return nil
	case f.Type == schema.Vector:
		to.Numbers, err = r.source.appendVector(to.Numbers, r.index.On, f, r.limit-r.size)
		if to.Present = len(to.Numbers) > 0; !to.Present || err != nil {
			return err
		}
		return r.count(8 * len(to.Numbers))
	case r.index.On == schema.JSON:
		return r.readPath(f, to)
	}
	value, found := r.source.field(f.Path)
	if !found {
		return nil
	}
	if err := r.count(len(value)); err != nil {
		return err
	}
	to.Present = true
	return addText(f, to, value)
}

// count counts a value towards the limit.
func (r *Reader) count(size int) error {
	switch r.size += valueBytes + size; {
	case r.size <= r.limit:
		return nil
	case r.limit < MaxIndexed:
		return errNoMemory
	}
	return errTooLarge
}

// addText adds the value of a field of a hash, or the content of a JSON string.
func addText(f *schema.Field, to *shard.Values, value []byte) error {
	switch f.Type {
	case schema.Numeric:
		n, ok := eval.ParseScore(value)
		if !ok {
			return fmt.Errorf("invalid numeric value %.64q", value)
		}
		to.Numbers = append(to.Numbers, n)
	case schema.Geo:
		p, ok := parsePoint(value)
		if !ok {
			const form = "invalid geo string %.64q: expected longitude,latitude within ±%d and ±%g"
			return fmt.Errorf(form, value, geo.MaxLongitude, geo.MaxLatitude)
		}
		to.Points = append(to.Points, p)
	default:
		to.Texts = append(to.Texts, value)
	}
	return nil
}

func parsePoint(value []byte) (p geo.Point, ok bool) {
	if len(value) > maxPoint {
		return p, false
	}
	i := bytes.IndexAny(value, ", ")
	if i < 0 {
		return p, false
	}
	longitude, hasLongitude := eval.ParseScore(value[:i])
	latitude, hasLatitude := eval.ParseScore(bytes.TrimLeft(value[i+1:], " "))
	p = geo.Point{Longitude: longitude, Latitude: latitude}
	return p, hasLongitude && hasLatitude && p.Valid()
}

// readPath adds the matches of a field's path, or the elements of the only match.
func (r *Reader) readPath(f *schema.Field, to *shard.Values) (err error) {
	doc := &r.source.json
	add := func(v jsondoc.Value) bool {
		err = r.addJSON(f, to, v)
		return err == nil
	}
	var first jsondoc.Value
	matches := 0
	f.JSONPath.Each(doc, func(_ []jsondoc.Step, v jsondoc.Value) bool {
		switch matches++; matches {
		case 1:
			first = v
			return true
		case 2:
			return add(first) && add(v)
		}
		return add(v)
	})
	switch {
	case matches != 1:
	case first.Kind() == jsontext.Array:
		to.Present = true
		doc.Each(first, 0, func(_ jsondoc.Step, element jsondoc.Value) bool { return add(element) })
	default:
		add(first)
	}
	return r.source.incomplete(err)
}

// addJSON adds a value that is no array, or fails.
func (r *Reader) addJSON(f *schema.Field, to *shard.Values, v jsondoc.Value) error {
	kind := v.Kind()
	fits := kind == jsontext.Null || kind.IsNumber() && f.Type == schema.Numeric || kind == jsontext.String && f.Type != schema.Numeric ||
		kind == jsontext.Boolean && f.Type == schema.Tag
	if !fits {
		return fmt.Errorf("invalid JSON type: a %s field cannot hold the type %s", f.Type, kind)
	}
	if err := r.count(v.Size()); err != nil || kind == jsontext.Null {
		return err
	}
	to.Present = true
	switch kind {
	case jsontext.String:
		return addText(f, to, r.source.content(v))
	case jsontext.Boolean:
		return addText(f, to, v)
	}
	to.Numbers = append(to.Numbers, r.source.number(v))
	return r.source.incomplete(nil)
}

// content returns the content of a JSON string.
func (s *source) content(v jsondoc.Value) []byte {
	s.meter.Spend(v.Size())
	return jsontext.Unquote(s.json.Text(v))
}

func (s *source) number(v jsondoc.Value) float64 {
	s.meter.Spend(jsontext.NumberWork(v))
	return jsontext.ReadNumber(v).Float
}

// incomplete returns an error if the JSON document could not be read completely, which may be the cause of err. Otherwise it returns err.
func (s *source) incomplete(err error) error {
	switch cause := s.json.Err(); {
	case errors.Is(cause, jsontext.ErrWork):
		return errTooSlow
	case cause != nil:
		return cause
	}
	return err
}
