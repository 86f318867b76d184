// Package textfile turns the files that people write into UTF-8. Editors and PowerShell begin them with a byte order mark, and may use UTF-16.
//
// The mark is removed, and UTF-16 after a mark is converted. All other bytes stay as they are, also invalid UTF-8: a password may be binary.
//
// Any goroutine may call it.
package textfile

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode returns the text of a file with some content.
func Decode[T string | []byte](content T) T {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), []byte(content)) // never fails: broken UTF-16 becomes U+FFFD
	return T(text)
}

// NewReader is like Decode for a stream.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}
