package text

import (
	"bytes"
	"iter"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/search/schema"
)

// inWord maps each byte to its folded form in a word, or to 0 if it is a separator or the backslash.
var inWord = func() (table [256]byte) {
	for i := range table {
		switch c := byte(i); {
		case 'A' <= c && c <= 'Z':
			table[i] = c - 'A' + 'a'
		case 'a' <= c && c <= 'z', '0' <= c && c <= '9', c == '_', c >= utf8.RuneSelf:
			table[i] = c
		}
	}
	return table
}()

// IsWordByte reports whether a byte belongs to a word without a backslash before it.
func IsWordByte(c byte) bool { return inWord[c] != 0 }

// Splitter splits the values of one index. It reuses its buffers, so a word or a tag is valid only until the next one.
type Splitter struct {
	stopWords   *stopWords
	word, spare []byte
}

// NewSplitter returns a Splitter with the stop words of an index.
func NewSplitter(x *schema.Index) *Splitter {
	if x.StopWords == nil {
		return &Splitter{stopWords: defaultStopWords}
	}
	return &Splitter{stopWords: newStopWords(x.StopWords)}
}

// IsStopWord reports whether Words drops a word, which must be folded.
func (s *Splitter) IsStopWord(word string) bool { return s.stopWords.has([]byte(word)) }

// Words yields the positions, from 0, and the folded words of a value of a TEXT field. An empty value has the word "" if the field
// has INDEXEMPTY.
func (s *Splitter) Words(f *schema.Field, value []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		defer s.dropLongBuffers()
		if len(value) == 0 && f.IndexEmpty {
			yield(0, value)
			return
		}
		for position, rest := 0, value; len(rest) > 0; {
			rest = s.nextWord(rest)
			if len(s.word) == 0 || s.stopWords.has(s.word) {
				continue
			}
			if !yield(position, s.word) {
				return
			}
			position++
		}
	}
}

// dropLongBuffers frees the buffers after a huge word, because no memory limit covers them.
func (s *Splitter) dropLongBuffers() {
	if max(cap(s.word), cap(s.spare)) > MaxWord {
		s.word, s.spare = nil, nil
	}
}

// nextWord folds the first word of a text into s.word, and returns the text after it. s.word is empty if there is none.
func (s *Splitter) nextWord(text []byte) (rest []byte) {
	word, i := s.word[:0], 0
	var bits byte // has the highest bit unless the loop has folded the whole word
	for ; i < len(text); i++ {
		if c := inWord[text[i]]; c != 0 {
			word, bits = append(word, c), bits|c
		} else if text[i] == '\\' && i+1 < len(text) {
			i++
			word, bits = append(word, text[i]), utf8.RuneSelf
		} else if len(word) > 0 {
			break
		}
	}
	if bits >= utf8.RuneSelf || len(word) > MaxWord {
		word, s.spare = appendFolded(s.spare[:0], word, false), word
	}
	s.word = word
	return text[i:]
}

// Tags yields the folded tags of a value of a TAG field. A tag may repeat. If the field has a separator, the value is split at it, and
// white space around each tag is dropped. Backslashes have no meaning. An empty tag counts only if the field has INDEXEMPTY.
func (s *Splitter) Tags(f *schema.Field, value []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		defer s.dropLongBuffers()
		for rest, more := value, true; more; {
			tag := rest
			more = false
			if f.Separator != 0 {
				tag, rest, more = bytes.Cut(rest, []byte{f.Separator})
				tag = bytes.Trim(tag, " \t\n\v\f\r")
			}
			if len(tag) == 0 && !f.IndexEmpty {
				continue
			}
			s.word = appendFolded(s.word[:0], tag, f.CaseSensitive)
			if !yield(s.word) {
				return
			}
		}
	}
}
