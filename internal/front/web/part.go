package web

import (
	"strconv"

	"github.com/quorddb/quord/internal/base/visible"
)

// partBytes is how much the console shows at a time of a string, of a long element, or of the text of a document.
const partBytes = 64 << 10

// part has the bytes from Offset to End of a text with Length bytes.
type part struct {
	Text   string `json:"text"`
	Offset int64  `json:"offset"`
	End    int64  `json:"end"`
	Length int64  `json:"length"`
}

// newPart returns the part at an offset. rest has the bytes from there on. If there are more than partBytes, the part ends between two
// characters.
func newPart(rest []byte, offset, length int64, show func(string) string) *part {
	offset = min(offset, length)
	text := visible.Prefix(string(rest[:min(int64(len(rest)), length-offset)]), partBytes)
	return &part{Text: show(text), Offset: offset, End: offset + int64(len(text)), Length: length}
}

// position returns the rank or the offset in a parameter. Anything but a number stands for the beginning.
func position(parameter string) int64 {
	n, _ := strconv.ParseUint(parameter, 10, 62)
	return int64(n)
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

// readString reads the part of a string at the parameter offset.
func readString(q *query, key string, v *value) error {
	length, err := q.do("STRLEN", key)
	if err != nil {
		return err
	}
	offset := position(q.Get("offset"))
	rest, err := q.do("GETRANGE", key, decimal(offset), decimal(offset+partBytes))
	v.Length, _ = length.Int()
	v.Part = newPart(rest.Text, offset, v.Length, visible.Text)
	return err
}
