package migrate

import (
	"errors"
	"io"
	"testing"
)

func TestACopyWithARefusedKeyIsIncomplete(t *testing.T) {
	a := alarm{p: NewProgress(io.Discard, func(string) {}), told: map[string]bool{}}
	for _, want := range []string{"all keys are copied", "the copy is incomplete"} {
		if a.ring(t.Context()); a.verdict() != want {
			t.Errorf("the verdict is %q, want %q", a.verdict(), want)
		}
		if err := a.p.refuse(t.Context(), 0, "k", errors.New("ERR too long")); err != nil {
			t.Fatal(err)
		}
	}
}
