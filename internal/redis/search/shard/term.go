package shard

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"
	"unsafe"

	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// term is a set of words that count as one for scores: a word or a tag, the words with one stem, or all that fit a part or a fuzzy word.
type term struct {
	// name identifies the term in Counts.
	name    string
	lexicon *lexicon
	words   []uint32
	// languages is set for a stem. Each word then counts only in the documents with its language.
	languages []language
	// A document matches if one of the words is in one of these fields, by their ordinals.
	fields bitset
	// weights holds the weight of an occurrence in each field, by ordinal. As in Redis, occurrences outside of fields count, too.
	weights []uint32
}

// The kinds of terms. They begin the names, which are on the wire. A fuzzy word has the number of its edits in their place.
const (
	wordTerm   = 'w'
	stemTerm   = 's'
	prefixTerm = '<'
	suffixTerm = '>'
	infixTerm  = '*'
)

// A tag has the ordinal 0, and counts as one word.
var (
	tagFields  = bitset{1}
	tagWeights = []uint32{1}
)

// terms returns the terms of a step for which hasTerms is true.
func (s *Search) terms(st *step) []term {
	if st.terms != nil {
		return st.terms
	}
	v, t := s.view, term{fields: tagFields, weights: tagWeights}
	tagField := 0 // its position plus 1
	if first := st.Fields[0]; v.index.Fields[first].Type == schema.Tag {
		t.lexicon, tagField = &v.fields[first].tags, first+1
	} else {
		t.lexicon, t.weights = &v.words, v.textFields.weights
		t.fields = s.ordinals(st.Fields, t.weights)
	}
	add := func(kind byte, word string, words []uint32) {
		s.spend(stepTime + len(word) + rowTime*len(words))
		s.hold(int(unsafe.Sizeof(t)) + len(word))
		t.name, t.words = string(append(binary.AppendUvarint([]byte{kind}, uint64(tagField)), word...)), words
		st.terms = append(st.terms, t)
	}
	if st.Kind != query.Word {
		kind, words := s.expand(t.lexicon, st.Node)
		add(kind, st.Text, words)
		return st.terms
	}
	add(wordTerm, st.Text, t.lexicon.find(st.Text))
	if st.Stem == "" {
		return st.terms
	}
	t.fields = s.ordinals(st.Fields, v.textFields.stemWeights)
	if st.Stem != st.Text {
		add(wordTerm, st.Stem, t.lexicon.find(st.Stem))
	}
	words, languages := t.lexicon.withStem(st.Stem)
	t.weights, t.languages = v.textFields.stemWeights, languages
	add(stemTerm, st.Stem, words)
	return st.terms
}

// ordinals returns the set of the ordinals of some TEXT fields. It leaves out fields with the weight 0.
func (s *Search) ordinals(fields []int, weights []uint32) bitset {
	s.spend(len(fields))
	set := bitset(makeHeld[uint64](s, len(weights)/64+1))
	for _, field := range fields {
		if ordinal := s.view.textFields.ordinals[field]; weights[ordinal] > 0 {
			set.add(ordinal)
		}
	}
	return set
}

// expand returns all words that fit a part of a word or a fuzzy word, with the kind of their term.
func (s *Search) expand(l *lexicon, n *query.Node) (kind byte, words []uint32) {
	part, fits, byteTime := []byte(n.Text), bytes.HasPrefix, 0
	switch n.Kind {
	case query.Prefix:
		kind = prefixTerm
	case query.Suffix:
		kind, fits = suffixTerm, bytes.HasSuffix
	case query.Infix:
		kind, fits, byteTime = infixTerm, bytes.Contains, 1
	default:
		kind, byteTime = byte(n.Edits), [...]int{1: 3, 2: 9, text.MaxEdits: 27}[n.Edits]
		fits = func(word, _ []byte) bool { return text.WithinEdits(string(word), n.Text, n.Edits) }
	}
	for number := range uint32(l.words.len()) {
		word := l.words.at(number)
		if s.spend(2*rowTime + len(part)/16 + byteTime*len(word)); fits(word, part) {
			words = appendHeld(s, words, number)
		}
	}
	return kind, words
}

// Tags yields the tags that the live documents have in a TAG field, in no particular order. They must not be modified.
func (s *Search) Tags(field int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if s.liveCount == 0 {
			return
		}
		t := term{lexicon: &s.view.fields[field].tags, words: []uint32{0}}
		for word := range uint32(t.lexicon.words.len()) {
			if t.words[0] = word; s.isLive(&t) && !yield(t.lexicon.words.at(word)) {
				return
			}
		}
	}
}

// isLive reports whether a live document has a term.
func (s *Search) isLive(t *term) bool {
	for batch := range s.occurrences(t) {
		if slices.ContainsFunc(batch, func(o occurrence) bool { return s.live.has(o.document) }) {
			return true
		}
	}
	return false
}

// open returns a cursor for the i-th word of a term. The cursor may use the capacity of room.
func (s *Search) open(t *term, i int, room []byte) cursor {
	c := t.lexicon.open(t.words[i], room)
	if t.languages != nil && s.view.index.LanguageField != nil {
		c.language, c.mixed = t.languages[i], &s.documents
		s.spend(len(c.data)) // for the skipped occurrences
	}
	return c
}

// occurrences yields those of all words of a term, also in documents that are not live. A batch is valid until the next one.
func (s *Search) occurrences(t *term) iter.Seq[[]occurrence] {
	return func(yield func([]occurrence) bool) {
		for i := range t.words {
			s.spend(listTime)
			for c := s.open(t, i, s.room[:]); len(c.data) > 0; {
				batch := c.read(s.batch[:])
				if s.spend(occurrenceTime * len(batch)); !yield(batch) {
					return
				}
			}
		}
	}
}
