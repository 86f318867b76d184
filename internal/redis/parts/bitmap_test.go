package parts

import (
	"errors"
	"fmt"
	"testing"
)

// Backups keep these bytes.
const bitmapHead, bitmapRuns = "\x20\x01\x02\x00" + "\x63\x04\x10", "\x05\x02ab" + "\x0f\x01c"

func TestAPartOfABitmapIsRead(t *testing.T) {
	p, err := Parse([]byte(bitmapHead + bitmapRuns))
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(p.Span.Weight, p.Span.From, p.Span.To)
	for offset, run := range p.Span.Runs {
		got += fmt.Sprintf(" %d:%s", offset, run)
	}
	if got != "99 4 16 5:ab 15:c" {
		t.Errorf("the span is %s", got)
	}
	for _, runs := range []string{"\x03\x01a", "\x0f\x02ab", "\x11\x01a", "\x05\x02ab\x06\x01c", "\x05\x00", "\x05\x02a"} {
		if _, err := Parse([]byte(bitmapHead + runs)); !errors.Is(err, ErrDamaged) {
			t.Errorf("the runs %q: %v", runs, err)
		}
	}
}
