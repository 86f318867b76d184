package shard

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// language is a position in schema.Languages, or 0 in an index with one language.
type language uint8

func languageOf(name string) language { return language(slices.Index(schema.Languages(), name)) }

// newStemmers returns the stemmers for the languages of an index.
func newStemmers(x *schema.Index) []stemmer {
	if x.LanguageField == nil {
		return []stemmer{{Stemmer: text.NewStemmer(x.Language)}}
	}
	return make([]stemmer, len(schema.Languages()))
}

// stemLink is an element in the chain of a stem. It says that a word has this stem in a language.
type stemLink struct {
	word uint32
	// earlier is the number of the next link plus 1, or 0 at the end.
	earlier  uint32
	language language
}

// stem notes that a word occurs in a language. The first time, it puts the word at the beginning of the chain of its stem.
func (d *dictionary) stem(number uint32, in language) {
	if d.stemmers != nil && !d.stemmers[in].done.has(number) {
		d.addToStem(number, in)
	}
}

// stemmer is the state of one language in a dictionary. Only the writer uses it.
type stemmer struct {
	*text.Stemmer        // may be nil before the first word
	done          bitset // by word
}

func (d *dictionary) addToStem(number uint32, in language) {
	s := &d.stemmers[in]
	if s.Stemmer == nil {
		s.Stemmer = text.NewStemmer(schema.Languages()[in])
	}
	s.done = s.done.covering(number)
	s.done.add(number)
	word := string(d.words.at(number))
	stem := s.DocumentStem(word)
	if stem == word {
		return
	}
	newest := d.newest
	chain, added := d.intern(&d.stems, []byte(stem))
	if added {
		newest = append(newest, 0)
	}
	links := append(d.links, stemLink{number, newest[chain], in})
	d.mu.Lock()
	defer d.mu.Unlock()
	d.newest, d.links, newest[chain] = newest, links, uint32(len(links))
}

func (d *dictionary) stemBytes() int64 {
	bytes := d.stems.bytes() + bytesOf(d.stems.table) + bytesOf(d.newest) + bytesOf(d.links) + bytesOf(d.stemmers)
	for i := range d.stemmers {
		bytes += bytesOf(d.stemmers[i].done)
	}
	return bytes
}

// withStem returns the words that have a stem and differ from it, each with the language in which it has that stem.
func (l *lexicon) withStem(stem string) (words []uint32, languages []language) {
	d := l.dictionary
	d.mu.RLock()
	defer d.mu.RUnlock()
	chain, found := d.stems.find([]byte(stem))
	if !found || int(chain) >= len(d.newest) {
		return nil, nil
	}
	for next := d.newest[chain]; next != 0; next = d.links[next-1].earlier {
		if link := &d.links[next-1]; int(link.word) < l.words.len() {
			words, languages = append(words, link.word), append(languages, link.language)
		}
	}
	return words, languages
}
