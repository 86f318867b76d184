package text

import "strings"

// defaultStopWords are those of Redis, in every language.
var defaultStopWords = newStopWords(strings.Fields(
	"a an and are as at be but by for if in into is it no not of on or such that the their then there these they this to was will with"))

// stopWords is a set of folded words. It is never modified, so goroutines may share it.
type stopWords struct {
	words map[string]bool
	// lengths has, for each first byte, a bit for the length of each word that begins with it. This spares most words the map.
	lengths [256]uint16
}

func lengthBit(length int) uint16 { return 1 << min(length, 15) }

func newStopWords(words []string) *stopWords {
	s := &stopWords{words: make(map[string]bool, len(words))}
	for _, word := range words {
		if word != "" {
			word = Fold(word, false)
			s.words[word] = true
			s.lengths[word[0]] |= lengthBit(len(word))
		}
	}
	return s
}

func (s *stopWords) has(word []byte) bool {
	return len(word) > 0 && s.lengths[word[0]]&lengthBit(len(word)) != 0 && s.words[string(word)]
}
