package schema

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/jsonpath"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// field reads the definition of one field.
func (r *reader) field(on Source) Field {
	var f Field
	r.pathAndName(&f, on)
	r.fieldType(&f)
	switch {
	case f.Type == Text:
		f.Weight = 1
	case f.Type == Tag && on == Hash:
		f.Separator = ','
	case f.Type == Vector:
		f.Vector = r.vectorOptions()
	}
	for r.fieldOption(&f) {
	}
	f.Unnormalized = f.Sortable && (f.Unnormalized || f.Type == Numeric || f.CaseSensitive || on == JSON)
	if f.NoIndex && f.IndexMissing {
		r.fail("Field cannot be defined with both `NOINDEX` and `INDEXMISSING`: `%.64s`", f.Name)
	}
	return f
}

func (r *reader) pathAndName(f *Field, on Source) {
	f.Path = r.next("SCHEMA")
	f.Name = f.Path
	if r.accept("AS") {
		f.Name = r.next("AS")
	}
	switch {
	case f.Name == "":
		r.fail("Field name cannot be empty")
	case strings.IndexByte(f.Name, 0) >= 0:
		r.fail("Field name cannot contain null bytes")
	case on == JSON:
		r.compilePath(f)
	}
}

func (r *reader) compilePath(f *Field) {
	path, err := jsonpath.Compile([]byte(f.Path), &jsontext.Meter{Left: jsontext.MaxWork / MaxFields})
	if err != nil {
		r.fail("Invalid JSONPath '%.64s' in attribute '%.64s': %v", f.Path, f.Name, err)
	}
	f.JSONPath = SearchPath(f.Path, path, &jsontext.Meter{Left: jsontext.MaxWork / MaxFields})
}

// SearchPath returns the meaning that a compiled path has in search. As in Redis, $name means $.name there, while the JSON commands take it
// for a member "$name". It never fails, because the format fixes which definitions are valid.
func SearchPath(text string, compiled jsonpath.Path, m *jsontext.Meter) jsonpath.Path {
	if rest, rooted := strings.CutPrefix(text, "$"); rooted && compiled.Legacy {
		if path, err := jsonpath.Compile([]byte("$."+rest), m); err == nil {
			return path
		}
	}
	return compiled
}

func (r *reader) fieldType(f *Field) {
	word := r.peek(0)
	i := find(typeNames, word)
	switch {
	case !r.more():
		r.fail("Field `%.64s` does not have a type", f.Name)
	case word == "GEOSHAPE":
		r.unsupported(word)
	case i < 0:
		r.fail("Invalid field type for field `%.64s`", f.Name)
	default:
		f.Type, r.words = Type(i), r.words[1:]
	}
}

// fieldOption reads an option of the field's type, and reports whether there was one. Any other word begins the next field.
func (r *reader) fieldOption(f *Field) bool {
	if flag := f.flag(r.peek(0)); flag != nil {
		*flag, r.words = true, r.words[1:]
		return true
	}
	// Fields have names such as "weight". No value of an option is AS or a type.
	if after := r.peek(1); after == "AS" || find(typeNames, after) >= 0 {
		return false
	}
	switch {
	case f.Type == Text && r.accept("WEIGHT"):
		f.Weight = r.number("weight", MaxWeight)
	case f.Type == Text && r.accept("PHONETIC"):
		r.unsupported("PHONETIC")
	case f.Type == Tag && r.accept("SEPARATOR"):
		f.Separator = r.separator()
	default:
		return false
	}
	return true
}

// flag returns the member that an option without a value sets, or nil if the field's type has no such option.
func (f *Field) flag(option string) *bool {
	hasWords := f.Type == Text || f.Type == Tag
	switch {
	case option == "INDEXMISSING":
		return &f.IndexMissing
	case f.Type == Vector:
		return nil
	case option == "SORTABLE":
		return &f.Sortable
	case option == "UNF":
		return &f.Unnormalized
	case option == "NOINDEX":
		return &f.NoIndex
	case option == "INDEXEMPTY" && hasWords:
		return &f.IndexEmpty
	case option == "WITHSUFFIXTRIE" && hasWords:
		return &f.WithSuffixTrie
	case option == "NOSTEM" && f.Type == Text:
		return &f.NoStem
	case option == "CASESENSITIVE" && f.Type == Tag:
		return &f.CaseSensitive
	}
	return nil
}

func (r *reader) separator() byte {
	word := r.next("SEPARATOR")
	if len(word) != 1 || word[0] == 0 {
		r.fail("Tag separator must be a single character. Got `%.64s`", word)
		return 0
	}
	return word[0]
}
