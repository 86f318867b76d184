package text

import "unicode/utf8"

// MaxEdits is the highest distance of a fuzzy word.
const MaxEdits = 3

// WithinEdits reports whether the Levenshtein distance of two words is at most edits, which must not exceed MaxEdits. An edit inserts,
// deletes or replaces one character. It allocates nothing, and passes over the words at most 3^edits times.
func WithinEdits(a, b string, edits int) bool {
	if max(len(a)-len(b), len(b)-len(a)) > edits*utf8.UTFMax {
		return false
	}
	for a != "" && b != "" {
		_, m := utf8.DecodeRuneInString(a)
		_, n := utf8.DecodeRuneInString(b)
		if a[:m] != b[:n] {
			return edits > 0 && (WithinEdits(a[m:], b[n:], edits-1) || WithinEdits(a[m:], b, edits-1) || WithinEdits(a, b[n:], edits-1))
		}
		a, b = a[m:], b[n:] // an edit of equal characters never shortens the way
	}
	return utf8.RuneCountInString(a)+utf8.RuneCountInString(b) <= edits
}
