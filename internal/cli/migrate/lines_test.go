package migrate

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestLinesAsEditorsSaveThem(t *testing.T) {
	const a, b, mark = `{"key":"ä","value":"1"}` + "\r\n", `{"key":"b","value":"2"}` + "\n", "\ufeff"
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(a + b)
	if err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string]string{"a mark": mark + a + b, "two joined files": mark + a + mark + b, "UTF-16": wide} {
		var keys []string
		lines := lineReader{r: bufio.NewReader(strings.NewReader(file))}
		it, err := lines.next()
		for ; err == nil; it, err = lines.next() {
			keys = append(keys, it.key.Name)
		}
		if !errors.Is(err, io.EOF) || !slices.Equal(keys, []string{"ä", "b"}) {
			t.Errorf("%s: the keys are %q, and the end is %v", name, keys, err)
		}
	}
}

func TestBadLinesNameTheirCause(t *testing.T) {
	const a = `{"key":"a","value":"1"}`
	for file, want := range map[string]string{
		"[\n": "cut off", "[" + a: "cut off", "[" + a + ",\n": "cut off", "[" + a + "," + a[:9]: "cut off",
		`{"key":true,"value":"1"}`: "true is no string or number",
	} {
		lines := lineReader{r: bufio.NewReader(strings.NewReader(file))}
		_, err := lines.next()
		for err == nil {
			_, err = lines.next()
		}
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}
