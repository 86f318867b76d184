package text

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// A search must find the other forms of its words.
func TestStems(t *testing.T) {
	long := strings.Repeat("sail", maxStemmed/4) + "ing"
	for _, c := range []struct{ language, word, stem, inDocument string }{
		{"english", "running", "run", "run"},
		{"english", "memories", "memori", "memori"},
		{"english", "ups", "up", "ups"},
		{"english", "2024", "2024", "2024"},
		{"english", "", "", ""},
		{"english", "b\xffats", "b\xffats", "b\xffats"},
		{"english", long, long, long},
		{"german", "häuser", "haus", "haus"},
		{"french", "chevaux", "cheval", "cheval"},
		{"spanish", "corriendo", "corr", "corr"},
		{"russian", "книгами", "книг", "книг"},
		// Snowball 2.1 gives these stems, and the library alone does not.
		{"russian", "актёр", "актер", "актер"},
		{"russian", "актёрами", "актер", "актер"},
		{"danish", "hal9000", "hal9000", "hal9000"},
		{"finnish", "1100", "1100", "1100"},
		{"finnish", "a2000ssa", "a2000", "a2000"},
		{"finnish", "sofía", "sofía", "sofía"},
		{"french", "maoïstes", "maoïst", "maoïst"},
		{"french", "archaïque", "archa", "archa"},
		{"french", "ambiguë", "ambigu", "ambigu"},
		{"french", "inouïes", "inouï", "inouï"},
		{"romanian", "națiunile", "naţiun", "naţiun"},
		{"romanian", "vorbește", "vorb", "vorb"},
	} {
		s := NewStemmer(c.language)
		if stem, inDocument := s.Stem(c.word), s.DocumentStem(c.word); stem != c.stem || inDocument != c.inDocument {
			t.Errorf("%s %q: %q, in a document %q; want %q and %q", c.language, c.word, stem, inDocument, c.stem, c.inDocument)
		}
	}
}

// An index in a language without a stemmer would crash every node that indexes a document.
func TestEveryLanguageOfAnIndexHasAStemmer(t *testing.T) {
	_, err := schema.Parse("idx", []string{"LANGUAGE", "none"})
	want := "Use one of " + strings.Join(slices.Sorted(maps.Keys(stemmers)), ", ")
	if err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
}

func checkStem(t *testing.T, language, word string) {
	t.Helper()
	defer func() {
		if cause := recover(); cause != nil {
			t.Fatalf("%s %q: %v", language, word, cause)
		}
	}()
	if stem := NewStemmer(language).Stem(word); (stem == "") != (word == "") || utf8.ValidString(word) && !utf8.ValidString(stem) {
		t.Fatalf("%s %q: %q", language, word, stem)
	}
}

// A word on which a stemmer panics would crash all replicas of its document, again after each restart.
func TestStemmersTakeAnyWord(t *testing.T) {
	letters := map[string]string{
		"arabic": "اأإآبتةسفكلمنهوؤيىئءًّـﻻﻷ٣", "russian": "авгеёийлмностшщыьюя", "tamil": "அஇஉஎகஙசடணதநனபமயரறலளவாிீுூெேைொோ்",
		"turkish": "acçdegğıiklmnoörsştuüyz'",
	}
	for _, language := range slices.Sorted(maps.Keys(stemmers)) {
		pieces := strings.Split(letters[language]+"y😀", "")
		if letters[language] == "" {
			pieces = strings.Split("aaeeiioouuyyssnnttrlmdghkqjbc'-áãäåçéèëíîïñóõöøőßşţșúü00\"😀", "")
		}
		for range short.Choose(20000, 2000) {
			checkStem(t, language, randomText(9, pieces...))
		}
	}
}

// This is TestStemmersTakeAnyWord for words that follow the stemmers' rules further.
func FuzzStem(f *testing.F) {
	f.Add("nationalizations")
	f.Fuzz(func(t *testing.T, word string) {
		for language := range stemmers {
			checkStem(t, language, Fold(word, false))
		}
	})
}
