package stream

import "testing"

// Redis also accepts a sign or blanks. The evaluation of writes is part of the format, so Quord must go on refusing them.
func TestAnIDHasOnlyDigits(t *testing.T) {
	for text, want := range map[string]bool{"1": true, "01-02": true, "1-*": true, "+1": false, " 1": false, "1-+1": false, "+1-*": false} {
		if _, _, ok := parseNewID([]byte(text)); ok != want {
			t.Errorf("%q: accepted is %t", text, ok)
		}
	}
}
