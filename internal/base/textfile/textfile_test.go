package textfile

import (
	"strings"
	"testing"
	"testing/iotest"
)

// A file means the same however an editor has saved it, and a binary password keeps its bytes.
func TestFilesAsEditorsSaveThem(t *testing.T) {
	for content, want := range map[string]string{
		"":                                   "",
		"a":                                  "a",
		"\ufeff":                             "",
		"\ufeffä\r\n":                        "ä\r\n",
		"\xff\xfe\xe4\x00\x3d\xd8\x11\xdd":   "ä🔑",
		"\xfe\xff\x00\xe4\xd8\x3d\xdd\x11":   "ä🔑",
		"\xff\xfea\x00b":                     "a\ufffd",
		"requirepass \xff\xfe\x80\ufeff":     "requirepass \xff\xfe\x80\ufeff",
		"\ufeffrequirepass \xff\xfe\x80\xc3": "requirepass \xff\xfe\x80\xc3",

		"\xff\xfe" + strings.Repeat("\xac\x20", 5000): strings.Repeat("€", 5000), // longer than the buffers
	} {
		if got := Decode(content); got != want {
			t.Errorf("%.40q is %.40q, want %.40q", content, got, want)
		}
		if err := iotest.TestReader(NewReader(iotest.OneByteReader(strings.NewReader(content))), []byte(want)); err != nil {
			t.Errorf("%.40q as a stream: %v", content, err)
		}
	}
}
