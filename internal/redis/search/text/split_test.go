package text

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// wordsOf returns the words of a text, and checks that their positions have no gaps.
func wordsOf(t *testing.T, s *Splitter, f schema.Field, text string) (words []string) {
	t.Helper()
	for position, word := range s.Words(&f, []byte(text)) {
		if position != len(words) {
			t.Fatalf("%q: word %d has the position %d", text, len(words), position)
		}
		words = append(words, string(word))
	}
	return words
}

func tagsOf(f schema.Field, value string) (tags []string) {
	for tag := range NewSplitter(&schema.Index{}).Tags(&f, []byte(value)) {
		tags = append(tags, string(tag))
	}
	return tags
}

// randomText joins up to most pieces.
func randomText(most int, pieces ...string) string {
	var b strings.Builder
	for range seed.Rand.IntN(most + 1) {
		b.WriteString(pieces[seed.Rand.IntN(len(pieces))])
	}
	return b.String()
}

// A text that is split in another way than in Redis is not found by the same queries.
func TestWords(t *testing.T) {
	s := NewSplitter(&schema.Index{})
	for text, want := range map[string][]string{
		"":                           nil,
		" ,. the A":                  nil,
		"The War of the Worlds!":     {"war", "worlds"},
		"users.u-17.memories":        {"users", "u", "17", "memories"},
		"snake_case $3.14 don't":     {"snake_case", "3", "14", "don", "t"},
		"one\ntwo\r\nthree\tx\x00y":  {"one", "two", "three", "x", "y"},
		`e\-Mail a\ b c\\ d \N end\`: {"e-mail", "a b", `c\`, "d", "n", "end"},
		`{"topic"\:"sail\-boats"}`:   {"topic", ":", "sail-boats"},
		"ÄRGER Straße ΟΔΟΣ Москва Ⱥ": {"ärger", "straße", "οδοσ", "москва", "ⱥ"},
		"“Quoted”—東京。 A\xffB \xc3 X": {"“quoted”—東京。", "a\xffb", "\xc3", "x"},
	} {
		if got := wordsOf(t, s, schema.Field{}, text); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
	for text, want := range map[string][]string{"": {""}, " ": nil, "x": {"x"}} {
		if got := wordsOf(t, s, schema.Field{IndexEmpty: true}, text); !slices.Equal(got, want) {
			t.Errorf("%q with INDEXEMPTY: %q, want %q", text, got, want)
		}
	}
}

// STOPWORDS replaces the default list, and STOPWORDS 0 makes every word searchable.
func TestStopWordsOfAnIndex(t *testing.T) {
	const text = "The über Donaudampfschiffe Donaudampfschiffer"
	for _, c := range []struct{ stopWords, want []string }{
		{[]string{}, []string{"the", "über", "donaudampfschiffe", "donaudampfschiffer"}},
		{[]string{"ÜBER", "", "Donaudampfschiffe"}, []string{"the", "donaudampfschiffer"}},
	} {
		s := NewSplitter(&schema.Index{StopWords: c.stopWords})
		if got := wordsOf(t, s, schema.Field{}, text); !slices.Equal(got, c.want) {
			t.Errorf("without %q: %q, want %q", c.stopWords, got, c.want)
		}
		if s.IsStopWord("the") || s.IsStopWord("") || s.IsStopWord("über") != (len(c.stopWords) > 0) {
			t.Errorf("IsStopWord disagrees with %q", c.stopWords)
		}
	}
}

// Filters compare whole tags, so one byte more or less loses the document.
func TestTags(t *testing.T) {
	for _, c := range []struct {
		field schema.Field
		value string
		want  []string
	}{
		{schema.Field{Separator: ','}, " New York ,\tÄB\n,, the,a\\,b,", []string{"new york", "äb", "the", `a\`, "b"}},
		{schema.Field{Separator: '|', CaseSensitive: true}, "Ä,b| C", []string{"Ä,b", "C"}},
		{schema.Field{Separator: ' '}, " a  b ", []string{"a", "b"}},
		{schema.Field{Separator: ','}, "", nil},
		{schema.Field{Separator: ',', IndexEmpty: true}, "", []string{""}},
		{schema.Field{Separator: ',', IndexEmpty: true}, "a, ,b,", []string{"a", "", "b", ""}},
		{schema.Field{}, " A,b\x00c ", []string{" a,b\x00c "}},
		{schema.Field{}, "", nil},
		{schema.Field{IndexEmpty: true}, "", []string{""}},
	} {
		if got := tagsOf(c.field, c.value); !slices.Equal(got, c.want) {
			t.Errorf("%q split at %q: %q, want %q", c.value, c.field.Separator, got, c.want)
		}
	}
}

// A filter on a long tag, such as a URL with a signature, must find its documents and no others.
func TestLongWordsStayDifferent(t *testing.T) {
	s, seen := NewSplitter(&schema.Index{}), map[string]bool{}
	start, end := strings.Repeat("B", MaxPart), strings.Repeat("e", MaxPart)
	for _, middle := range []string{"", "x", "y", "xy", strings.Repeat("x", 1<<16), strings.Repeat("x", 1<<16) + "y"} {
		long := start + middle + end
		folded := Fold(long, false)
		if seen[folded] || len(folded) > MaxWord+digestSize || folded[:MaxPart] != strings.ToLower(start) || !strings.HasSuffix(folded, end) {
			t.Errorf("a middle of %d bytes gives a word of %d, which is not new or has other ends", len(middle), len(folded))
		}
		seen[folded] = true
		if !slices.Equal(wordsOf(t, s, schema.Field{}, long+" z"), []string{folded, "z"}) || tagsOf(schema.Field{}, long)[0] != folded {
			t.Errorf("a middle of %d bytes is folded in different ways", len(middle))
		}
		if middle != "" && Fold(folded, true) == folded {
			t.Errorf("the short form of a middle of %d bytes is also that of another word", len(middle))
		}
	}
}

// SORTBY must ignore the case where Redis does.
func TestSortValues(t *testing.T) {
	const value = "Große Οδός, \xc3"
	for want, fields := range map[string][]schema.Field{
		"grosse οδόσ, \xc3": {{Sortable: true}},
		value:               {{}, {Sortable: true, Unnormalized: true}},
	} {
		for _, f := range fields {
			if got := string(AppendSortValue([]byte("ß"), &f, []byte(value))); got != "ß"+want {
				t.Errorf("%+v: %q, want %q", f, got, "ß"+want)
			}
		}
	}
}

var (
	wordPattern   = regexp.MustCompile(`(?s)(\\.|\w|[^\x00-\x7f])+`)
	escapePattern = regexp.MustCompile(`(?s)\\(.)`)
)

// checkWords compares the words of a text with those that regular expressions find.
func checkWords(t *testing.T, s *Splitter, text string) {
	t.Helper()
	var want []string
	for _, word := range wordPattern.FindAllString(text, -1) {
		word = escapePattern.ReplaceAllString(word, "$1")
		folded := Fold(word, false)
		if utf8.ValidString(word) && len(folded) <= MaxWord && folded != strings.ToLower(word) {
			t.Fatalf("%q is folded to %q", word, folded)
		}
		if !defaultStopWords.words[folded] {
			want = append(want, folded)
		}
	}
	if got := wordsOf(t, s, schema.Field{}, text); !slices.Equal(got, want) {
		t.Fatalf("%q: %q, want %q", text, got, want)
	}
}

// The fast paths and the reused buffers must not change a word.
func TestWordsAgainstRegularExpressions(t *testing.T) {
	s := NewSplitter(&schema.Index{})
	for range short.Choose(30000, 5000) {
		checkWords(t, s, randomText(12, "a", "N", "The", "_", "7", " ", " ", "-", `\`, "\n", "Ä", "İ", "Ⱥ", "東", "\xc3", "\x84"))
	}
}

// No document may crash the indexing, or be split into words that a query cannot name.
func FuzzSplit(f *testing.F) {
	f.Add(`The e\-mail, ÄRGER`, byte(','))
	f.Fuzz(func(t *testing.T, text string, separator byte) {
		checkWords(t, NewSplitter(&schema.Index{}), text)
		want := 1
		if separator != 0 {
			want += bytes.Count([]byte(text), []byte{separator})
		}
		if tags := tagsOf(schema.Field{Separator: separator, IndexEmpty: true}, text); len(tags) != want {
			t.Fatalf("%q, want %d tags", tags, want)
		}
	})
}

var passage = []byte(strings.Repeat("The leader appends an entry to its log, and sends it to each Follower in parallel. ", 50))

// An allocation for each word would make the rebuild of an index several times slower.
func TestSplittingDoesNotAllocate(t *testing.T) {
	s, f, n := NewSplitter(&schema.Index{}), &schema.Field{Separator: ' '}, 0
	value := slices.Concat(passage, []byte("Ärger"))
	allocations := testing.AllocsPerRun(5, func() {
		for _, word := range s.Words(f, value) {
			n += len(word)
		}
		for tag := range s.Tags(f, value) {
			n += len(tag)
		}
	})
	if allocations > 8 || n == 0 { // a build without inlining allocates the iterators
		t.Errorf("%v allocations for %d bytes", allocations, n)
	}
}

func BenchmarkWords(b *testing.B) {
	s, f := NewSplitter(&schema.Index{}), &schema.Field{}
	for b.Loop() {
		for range s.Words(f, passage) {
		}
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(bytes.Fields(passage))), "ns/word")
}

// Each shard keeps a Splitter, and counts only a few KiB for a huge word. Its buffers would take megabytes beyond --search-memory.
func TestASplitterKeepsNoHugeWord(t *testing.T) {
	s, huge := NewSplitter(&schema.Index{}), strings.Repeat("é", 1<<16)
	check := func(what string, n int) {
		if kept := cap(s.word) + cap(s.spare); n != 1 || kept > 2*MaxWord {
			t.Errorf("%d %s, and %d bytes are kept", n, what, kept)
		}
	}
	check("words", len(wordsOf(t, s, schema.Field{}, huge)))
	tags := 0
	for range s.Tags(&schema.Field{}, []byte(huge)) {
		tags++
	}
	check("tags", tags)
}
