package schema

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/search/aggregate"
)

// The rules of an index are the options that it applies to each document: FILTER, SCORE_FIELD and LANGUAGE_FIELD.

// Needs returns the first format that has the options of a definition.
func Needs(words []string) format.Number {
	r := reader{words: words}
	r.indexOptions(new(Index))
	if r.hasRules {
		return format.Search6.Since
	}
	return format.Search.Since
}

// rule reads the value of a rule.
func (r *reader) rule(x *Index, option string) {
	r.hasRules = true
	switch {
	case r.refusesRules:
		r.unsupported(option)
	case option == "FILTER":
		r.filter = new(r.next(option))
	case option == "SCORE_FIELD":
		x.ScoreField = &Field{Path: r.next(option), Name: option, Type: Numeric}
	default:
		x.LanguageField = &Field{Path: r.next(option), Name: option}
	}
}

// compileRules parses the values of the rules, once all options are known.
func (r *reader) compileRules(x *Index) {
	if r.filter != nil {
		var err error
		if x.Filter, err = aggregate.ParseCondition(*r.filter); err != nil {
			r.fail("Invalid expression in FILTER: %v", err)
		}
	}
	for _, f := range []*Field{x.ScoreField, x.LanguageField} {
		if f != nil && x.On == JSON {
			r.compilePath(f)
		}
	}
}
