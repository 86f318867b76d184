package keycopy

import (
	"context"
	"slices"
	"strings"
	"testing"
)

// Parts would leave a broken value behind if the copy is interrupted, and they need further rights.
func TestAStringThatSETTakesIsNotDivided(t *testing.T) {
	long, empty := strings.Repeat("v", usualValue+1), strings.Repeat("\x00", 2*maxBytes)
	for _, test := range []struct {
		name, value string
		answer      any // to the first command
		whole       bool
	}{
		{"a raised bound", long, []any{"proto-max-bulk-len", "50331648"}, true},
		{"the usual bound", long, []any{"proto-max-bulk-len", "33554432"}, false},
		{"zeros", empty, ReplyError("ERR bit offset is not an integer or out of range"), false},
		{"zeros without the right to SETBIT", empty, ReplyError("NOPERM no permissions"), true},
	} {
		var names []any
		w := Writer{Ask: func(_ context.Context, _ int, commands [][]any) ([]any, error) {
			replies := make([]any, len(commands))
			if len(names) == 0 {
				replies[0] = test.answer
			}
			names = append(names, commands[0][0])
			return replies, nil
		}}
		err := w.Write(t.Context(), &Key{Name: "k", Type: String, Elements: []string{test.value}})
		if err == nil {
			err = w.Flush(t.Context())
		}
		if err != nil || slices.Contains(names, "SET") != test.whole || slices.Contains(names, "MULTI") == test.whole {
			t.Errorf("%s: the pipelines begin with %v: %v", test.name, names, err)
		}
	}
}
