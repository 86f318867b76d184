package schema

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
)

// LatestGrammar is the format in which stored definitions and those of tools are parsed. A log entry uses that of its tablet.
const LatestGrammar = format.Newest

// Parse returns the index that the words of FT.CREATE after the name define. The text of an error is the whole error reply.
func Parse(name string, words []string) (*Index, error) { return ParseIn(LatestGrammar, name, words) }

// ParseIn is like Parse with the grammar of a format.
func ParseIn(f format.Number, name string, words []string) (*Index, error) {
	r := reader{words: words, refusesRules: !f.Has(format.Search6)}
	x := &Index{Name: name, Score: 1, Language: "english", positions: map[string]int{}}
	r.checkSizes(name)
	r.indexOptions(x)
	r.compileRules(x)
	r.fields(x)
	if r.err != nil {
		return nil, r.err
	}
	return x, nil
}

// Alter returns the words for Parse that define an index with further fields. words define the present index, and alter holds the words
// of FT.ALTER after the name. Neither is modified. The errors are like those of Parse.
func Alter(name string, words, alter []string) ([]string, error) {
	r := reader{words: alter}
	switch {
	case r.accept("SKIPINITIALSCAN"):
		r.unsupported("SKIPINITIALSCAN")
	case !r.accept("SCHEMA"):
		r.fail("ALTER must be followed by SCHEMA")
	case !r.accept("ADD"):
		r.fail("Unknown action passed to ALTER SCHEMA")
	case !r.more():
		r.fail("No fields provided")
	}
	if r.err != nil {
		return nil, r.err
	}
	// SCHEMA ADD stays, so that no added word is taken for an option of the field that was the last one.
	altered := slices.Concat(words, alter)
	if _, err := Parse(name, altered); err != nil {
		return nil, err
	}
	return altered, nil
}

// Steps undoes Alter. It divides a definition into the words of its FT.CREATE, and those of each FT.ALTER. They alias the input.
func Steps(words []string) (steps [][]string) {
	r := reader{words: words}
	r.indexOptions(new(Index))
	start := 0
	// No type or option follows a name SCHEMA as the word ADD, so these two words always stand between fields.
	for at := len(words) - len(r.words) + 1; at+1 < len(words); at++ {
		if equalFold(words[at], "SCHEMA") && equalFold(words[at+1], "ADD") {
			steps, start = append(steps, words[start:at:at]), at
		}
	}
	return append(steps, words[start:])
}

// checkSizes bounds the input, and with it the work of all later steps.
func (r *reader) checkSizes(name string) {
	if name == "" || len(name) > MaxName {
		r.fail("ERR the name of an index must have 1 to %d bytes", MaxName)
	}
	size := 0
	for _, word := range r.words {
		size += len(word) + 1
		if len(word) > MaxName {
			r.fail("ERR a word in the definition of an index may have at most %d bytes: `%.64s`", MaxName, word)
			return
		}
		if size > MaxSize {
			r.fail("ERR the definition of an index may have at most %d bytes", MaxSize)
			return
		}
	}
}

// indexOptions reads all words up to and including SCHEMA.
func (r *reader) indexOptions(x *Index) {
	for !r.accept("SCHEMA") {
		if !r.more() {
			r.fail("No schema found")
			return
		}
		option, word := r.peek(0), r.words[0]
		r.words = r.words[1:]
		switch option {
		case "ON":
			x.On = Source(r.choice(option, sourceNames))
		case "PREFIX":
			x.Prefixes = r.list(option, MaxPrefixes)
		case "SCORE":
			x.Score = r.number(option, 1)
		case "LANGUAGE":
			x.Language = r.language()
		case "STOPWORDS":
			x.StopWords = r.list(option, MaxStopWords)
		case "NOHL":
			x.NoHighlights = true
		case "MAXTEXTFIELDS":
			x.MaxTextFields = true
		case "FILTER", "SCORE_FIELD", "LANGUAGE_FIELD":
			r.rule(x, option)
		case "TEMPORARY", "SKIPINITIALSCAN", "PAYLOAD_FIELD", "NOOFFSETS", "NOFIELDS", "NOFREQS":
			r.unsupported(option)
		default:
			r.fail("Unknown argument `%.64s`", word)
		}
	}
	if len(x.Prefixes) == 0 {
		x.Prefixes = []string{""}
	}
}

func (r *reader) language() string {
	word := r.next("LANGUAGE")
	language, ok := Language(word)
	if !ok {
		r.fail("Invalid language: `%.64s` is not supported. Use one of %s", word, strings.Join(languages, ", "))
	}
	return language
}

// fields reads all words after SCHEMA.
func (r *reader) fields(x *Index) {
	if !r.more() {
		r.fail("Fields arguments are missing")
	}
	for r.more() {
		if len(x.Fields) == MaxFields {
			r.fail("Schema is limited to %d fields", MaxFields)
			return
		}
		r.accept("SCHEMA", "ADD")
		f := r.field(x.On)
		if _, taken := x.positions[f.Name]; taken {
			r.fail("Duplicate field in schema - %.64s", f.Name)
		}
		x.positions[f.Name] = len(x.Fields)
		x.Fields = append(x.Fields, f)
	}
}
