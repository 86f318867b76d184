// Package schema holds the definition of one search index, and parses it from the words of FT.CREATE and FT.ALTER.
//
//	[ON HASH|JSON] [PREFIX n prefix...] [SCORE s] [LANGUAGE l] [STOPWORDS n word...] [NOHL] [MAXTEXTFIELDS]
//	[FILTER expression] [SCORE_FIELD path] [LANGUAGE_FIELD path] SCHEMA field...
//
//	field    path [AS name] type option...
//	TEXT     WEIGHT w, NOSTEM, INDEXEMPTY, WITHSUFFIXTRIE, and those of NUMERIC
//	TAG      SEPARATOR c, CASESENSITIVE, INDEXEMPTY, WITHSUFFIXTRIE, and those of NUMERIC
//	NUMERIC  SORTABLE, UNF, NOINDEX, INDEXMISSING
//	GEO      those of NUMERIC
//	VECTOR   FLAT|HNSW n TYPE t DIM d DISTANCE_METRIC m [tuning...], then INDEXMISSING
//
// The options of a field may come in any order, which Redis does not allow. An index is stored as these words, in which Alter puts
// SCHEMA ADD before the fields that it adds.
//
// Every replica parses a definition when it evaluates the log. So the grammar, errors and bounds of Parse are part of the format, and must
// not depend on the processor or the version of Go: keywords are compared in ASCII, and no Unicode table is read.
//
// The package is pure. An Index is never modified after Parse, so goroutines may share it.
package schema

import (
	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/search/aggregate"
)

// The bounds of a definition. They are part of the format.
const (
	MaxFields     = 1024
	MaxPrefixes   = 1024
	MaxStopWords  = 1024
	MaxDimensions = 32768
	// MaxName is the length in bytes of the name of an index, and of each word of its definition.
	MaxName = 1024
	// MaxSize is the length in bytes of all words of a definition, with a space after each. Every tablet has a copy.
	MaxSize = 256 << 10
	// MaxWeight is the highest WEIGHT of a field. It keeps scores finite.
	MaxWeight = 1_000_000_000
	// MaxScore is the highest absolute value in a SCORE_FIELD, for the same reason.
	MaxScore = 1e38
)

// Source is the type of the keys that an index holds.
type Source uint8

// The sources.
const (
	Hash Source = iota
	JSON
)

var sourceNames = []string{Hash: "HASH", JSON: "JSON"}

// String returns the word that follows ON.
func (s Source) String() string { return sourceNames[s] }

// Type is the type of a field.
type Type uint8

// The types of fields.
const (
	Text Type = iota
	Tag
	Numeric
	Geo
	Vector
)

var typeNames = []string{Text: "TEXT", Tag: "TAG", Numeric: "NUMERIC", Geo: "GEO", Vector: "VECTOR"}

// String returns the type's word in FT.CREATE.
func (t Type) String() string { return typeNames[t] }

// Index is the definition of an index.
type Index struct {
	Name string
	On   Source
	// Prefixes is never empty. The prefix "" holds all keys.
	Prefixes []string
	// Score is the score of a document without one of its own, from 0 to 1.
	Score float64
	// Language is a result of the function Language.
	Language string
	// Filter, unless it is nil, leaves out the keys for which it does not hold.
	Filter *aggregate.Condition
	// ScoreField and LanguageField, unless they are nil, have the paths of a document's own score and language.
	ScoreField, LanguageField *Field
	// StopWords are the words as the client has written them. nil stands for the default ones, and an empty slice for none.
	StopWords []string
	// NoHighlights (NOHL) and MaxTextFields have no effect. FT.INFO reports them.
	NoHighlights, MaxTextFields bool
	// Fields is never empty. FT.ALTER only appends to it, so a field keeps its position.
	Fields []Field

	positions map[string]int // of the fields, by name
}

// Field is a field of an index, which FT.INFO calls an attribute. Several fields may have the same Path.
type Field struct {
	// Path is a field of the hash, or a JSON path.
	Path string
	// JSONPath is the compiled Path, if the index is on JSON.
	JSONPath jsonpath.Path
	// Name is the name in queries: the word after AS, or else Path.
	Name string
	Type Type

	Sortable bool
	// Unnormalized (UNF) keeps the case of a Sortable field's sort value. As in Redis, it is implied for numbers, for case-sensitive tags
	// and on JSON.
	Unnormalized bool
	// NoIndex means that no query matches the field. It can still be sorted by and returned.
	NoIndex bool
	// IndexMissing allows ismissing() for the field.
	IndexMissing bool
	// IndexEmpty makes the empty string a word of a Text field, or a tag.
	IndexEmpty bool
	// WithSuffixTrie has no effect. FT.INFO reports it.
	WithSuffixTrie bool

	// Weight and NoStem are those of a Text field.
	Weight float64
	NoStem bool

	// Separator and CaseSensitive are those of a Tag field. The separator 0, the default on JSON, makes a whole value one tag.
	Separator     byte
	CaseSensitive bool

	Vector VectorOptions
}

// Holds reports whether a key has one of the prefixes of the index.
func (x *Index) Holds(key []byte) bool {
	for _, prefix := range x.Prefixes {
		if len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix {
			return true
		}
	}
	return false
}

// Field returns the position in Fields of the field with a name. The case matters.
func (x *Index) Field(name string) (position int, ok bool) {
	position, ok = x.positions[name]
	return position, ok
}

// LastFiltered returns the highest position of a field that the Filter reads, or 0.
func (x *Index) LastFiltered() (last int) {
	if x.Filter != nil {
		for _, name := range x.Filter.Properties() {
			last = max(last, x.positions[name])
		}
	}
	return last
}

// languages lists the languages for which package text has a stemmer. The list is kept here, because a new stemmer must not make replicas
// of an older format accept a new language.
var languages = []string{
	"arabic", "danish", "dutch", "english", "finnish", "french", "german", "hungarian", "irish", "italian", "norwegian", "portuguese",
	"romanian", "russian", "spanish", "swedish", "tamil", "turkish",
}

// Languages returns the results of Language. They must not be modified.
func Languages() []string { return languages }

// Language returns the name of a language in lower case. ok is false if the language has no stemmer.
func Language(name string) (language string, ok bool) {
	i := find(languages, name)
	if i < 0 {
		return "", false
	}
	return languages[i], true
}
