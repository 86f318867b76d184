package text

import (
	"crypto/sha256"
	"unicode"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/search/schema"
)

const (
	// MaxWord is the length in bytes of the longest word or tag that is kept whole.
	MaxWord = 4096
	// MaxPart is the length in bytes of the beginning and of the end that remain of a longer one.
	MaxPart = MaxWord / 2
	// digestSize is the length of the digest between them. Each of its bytes holds 3 bits.
	digestSize = 64
)

// Fold returns the form in which an index holds a word or a tag, or a part of one, that has no escapes. It is in lower case unless
// caseSensitive is set.
func Fold(word string, caseSensitive bool) string {
	var room [64]byte
	return string(appendFolded(room[:0], []byte(word), caseSensitive))
}

// appendFolded is like Fold, but appends to dst, which must be empty.
func appendFolded(dst, word []byte, caseSensitive bool) []byte {
	if caseSensitive {
		return shorten(append(dst, word...))
	}
	return shorten(appendMapped(dst, word, unicode.ToLower))
}

// appendMapped appends text with its letters in lower case. lower maps those outside of ASCII. Bytes that are not UTF-8 are copied.
func appendMapped(dst, text []byte, lower func(rune) rune) []byte {
	for len(text) > 0 {
		c, size := text[0], 1
		if c < utf8.RuneSelf {
			if c-'A' < 26 {
				c += 'a' - 'A'
			}
			dst = append(dst, c)
		} else if r, n := utf8.DecodeRune(text); n > 1 {
			dst, size = utf8.AppendRune(dst, lower(r)), n
		} else {
			dst = append(dst, c)
		}
		text = text[size:]
	}
	return dst
}

// shorten replaces the middle of a word of more than MaxWord bytes by a digest, in place. The result is longer than MaxWord, so it equals
// no word that is kept whole. UTF-8 never has the bytes of the digest, so no text matches a part of it.
func shorten(word []byte) []byte {
	if len(word) <= MaxWord {
		return word
	}
	sum := sha256.Sum256(word)
	end := [MaxPart]byte(word[len(word)-MaxPart:])
	word = word[:MaxPart]
	for _, b := range sum[:digestSize/2] {
		word = append(word, 0xf8|b&7, 0xf8|b>>3&7)
	}
	return append(word, end[:]...)
}

// AppendSortValue appends the bytes by which a value of a TEXT or TAG field is sorted. As in Redis, the case is ignored only if the field
// is SORTABLE without UNF.
func AppendSortValue(dst []byte, f *schema.Field, value []byte) []byte {
	if !f.Sortable || f.Unnormalized {
		return append(dst, value...)
	}
	start := len(dst)
	dst = appendMapped(dst, value, func(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) })
	for i := start + 1; i < len(dst); i++ {
		if string(dst[i-1:i+1]) == "ß" { // Unicode folds it to two letters
			dst[i-1], dst[i] = 's', 's'
		}
	}
	return dst
}
