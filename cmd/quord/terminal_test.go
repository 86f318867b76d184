package main

import (
	"bytes"
	"io"
	"testing"
)

// No text of a user reaches a terminal with its control characters, however it is divided.
func TestTerminalEscapes(t *testing.T) {
	const text, want = "grüße\t€\x1b[2J\r\u009b\u202e\xff\x7f\n", "grüße\t€" + `\u001b[2J\u000d\u009b\u202e\xff\u007f` + "\n"
	for cut := range len(text) {
		var out bytes.Buffer
		w := &terminal{w: &out}
		for _, part := range []string{text[:cut], text[cut:]} {
			if n, err := io.WriteString(w, part); n != len(part) || err != nil {
				t.Fatalf("Write(%q) = %d, %v", part, n, err)
			}
		}
		if out.String() != want {
			t.Errorf("divided at %d: %q, want %q", cut, out.String(), want)
		}
	}
}

// On a terminal each key takes one line. A pipe gets its bytes.
func TestKeysAreQuotedOnATerminal(t *testing.T) {
	var shown, piped bytes.Buffer
	for _, out := range []io.Writer{&terminal{w: &shown}, &piped} {
		if err := (&app{out: out}).printKey("a\nb", false); err != nil {
			t.Fatal(err)
		}
	}
	if shown.String() != `"a\nb"`+"\n" || piped.String() != "a\nb\n" {
		t.Errorf("a terminal gets %q, and a pipe %q", shown.String(), piped.String())
	}
}
