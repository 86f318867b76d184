package text

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/arabic"
	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/finnish"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/irish"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/romanian"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/swedish"
	"github.com/blevesearch/snowballstem/tamil"
	"github.com/blevesearch/snowballstem/turkish"
)

const (
	// minStemmed is the length in bytes of the shortest word of a document that has a stem, as in Redis.
	minStemmed = 4
	// maxStemmed is that of the longest word with a stem. The stemmers copy the whole word for each change.
	maxStemmed = 128
)

// stemmers has a stemmer for each result of schema.Language.
var stemmers = map[string]func(*snowballstem.Env) bool{
	"arabic":     arabic.Stem,
	"danish":     danish.Stem,
	"dutch":      dutch.Stem,
	"english":    english.Stem,
	"finnish":    finnish.Stem,
	"french":     french.Stem,
	"german":     german.Stem,
	"hungarian":  hungarian.Stem,
	"irish":      irish.Stem,
	"italian":    italian.Stem,
	"norwegian":  norwegian.Stem,
	"portuguese": portuguese.Stem,
	"romanian":   romanian.Stem,
	"russian":    russian.Stem,
	"spanish":    spanish.Stem,
	"swedish":    swedish.Stem,
	"tamil":      tamil.Stem,
	"turkish":    turkish.Stem,
}

// Stemmer finds the stems of words with Snowball's algorithms. A word takes about a microsecond, so an index should stem it only once.
//
// The word w of a query matches the word d of a document if d is w, or if Stem(w) is d or DocumentStem(d).
type Stemmer struct {
	stem   func(*snowballstem.Env) bool
	update update // or nil
	env    snowballstem.Env
}

// NewStemmer returns the Stemmer of a language, which must be a result of schema.Language.
func NewStemmer(language string) *Stemmer {
	return &Stemmer{stem: stemmers[language], update: updates[language]}
}

// Stem returns the stem of a folded word, which is often the word itself. It is empty only for the empty word.
func (s *Stemmer) Stem(word string) string {
	// The stemmers lose their place in a word with U+FFFD or with bytes that are not UTF-8. ContainsRune finds both.
	if word == "" || len(word) > maxStemmed || strings.ContainsRune(word, utf8.RuneError) {
		return word
	}
	if s.update != nil {
		return cmp.Or(s.update(word, s.run), word)
	}
	return cmp.Or(s.run(word), word)
}

// run returns the result of the library's stemmer.
func (s *Stemmer) run(word string) string {
	s.env.SetCurrent(word)
	s.stem(&s.env)
	return s.env.Current()
}

// DocumentStem is like Stem, but a short word is its own stem. So a search for "up" does not find "UPS".
func (s *Stemmer) DocumentStem(word string) string {
	if len(word) < minStemmed {
		return word
	}
	return s.Stem(word)
}
