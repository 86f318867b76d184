package document

import (
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/redis/search/aggregate"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// KeyName is the name of a document's key in expressions.
const KeyName = "__key"

// Operand returns a value of a document for use in an expression.
func Operand(v shard.Value) aggregate.Value {
	switch v.Kind {
	case shard.Null:
		return aggregate.Null()
	case shard.Number:
		return aggregate.Number(v.Number)
	case shard.Text:
		return aggregate.Text(string(v.Text))
	}
	return aggregate.Value{}
}

// applyRules applies the index's FILTER, SCORE_FIELD and LANGUAGE_FIELD to the open document. It returns the document's Failure.
func (r *Reader) applyRules() (failure string) {
	switch passes, err := r.passes(); {
	case err != nil:
		return fmt.Sprintf("FILTER: %v", err)
	case !passes:
		return shard.Excluded
	}
	d := &r.document
	d.Score, d.Language = r.index.Score, r.index.Language
	score := r.valueOf(r.index.ScoreField)
	if score.Kind == shard.Number && math.Abs(score.Number) <= schema.MaxScore {
		d.Score = score.Number
	}
	if name := r.valueOf(r.index.LanguageField).Text; len(name) > 0 {
		if language, known := schema.Language(string(name)); known {
			d.Language = language
		}
	}
	if r.index.On == schema.JSON && r.source.json.Err() != nil {
		return r.source.incomplete(nil).Error()
	}
	return ""
}

// passes reports whether the open document passes the FILTER.
func (r *Reader) passes() (bool, error) {
	x := r.index
	if x.Filter == nil {
		return true, nil
	}
	values := make([]aggregate.Value, len(x.Filter.Properties()))
	for i, name := range x.Filter.Properties() {
		var v shard.Value
		switch position, indexed := x.Field(name); {
		case indexed:
			v = r.valueOf(&x.Fields[position])
		case name == KeyName:
			v = shard.TextValue([]byte(r.document.Key))
		case x.On == schema.Hash:
			v = r.valueOf(&schema.Field{Path: name})
		}
		if err := r.count(len(v.Text)); err != nil {
			return false, err
		}
		values[i] = Operand(v)
	}
	if x.On == schema.JSON && r.source.json.Err() != nil {
		return false, r.source.incomplete(nil)
	}
	return x.Filter.Holds(values)
}

// valueOf returns the first value of the open document in a field, which may be nil.
func (r *Reader) valueOf(f *schema.Field) shard.Value {
	switch {
	case f == nil:
		return shard.Value{}
	case r.index.On == schema.JSON:
		return r.source.value(r.source.firstMatch(&f.JSONPath))
	}
	return r.source.fieldValue(f.Path, f.Type == schema.Numeric)
}
