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
		{"no right to CONFIG", long, ReplyError("NOPERM no permissions"), true},
		{"no right to CONFIG, and the usual bound", long + "v", ReplyError("NOPERM no permissions"), false},
		{"zeros", empty, ReplyError("ERR bit offset is not an integer or out of range"), false},
		{"zeros without the right to SETBIT", empty, ReplyError("NOPERM no permissions"), true},
	} {
		var names []any
		w := Writer{Ask: func(_ context.Context, _ int, commands [][]any) ([]any, error) {
			replies := make([]any, len(commands))
			if slices.Contains(commands[0], "XX") {
				if commands[0][2] == long {
					return []any{ReplyError("ERR syntax error")}, nil
				}
				return []any{ReplyError("ERR an argument is over the limit for a value (--max-value)")}, nil
			}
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

// serverWithLongString has a string of 40 MiB of zeros. It gives these replies to CONFIG GET and to GET.
func serverWithLongString(config, get any) Ask {
	answers := map[any]any{
		"TYPE": "string", "PEXPIRETIME": int64(-1), "MEMORY": int64(100), "STRLEN": int64(40 << 20), "CONFIG": config, "GET": get,
		"GETRANGE": string(make([]byte, minWindow)), "BITPOS": int64(-1),
	}
	return func(_ context.Context, commands [][]any) (replies []any, _ error) {
		for _, c := range commands {
			replies = append(replies, answers[c[0]])
		}
		return replies, nil
	}
}

func TestAStringThatSETTakesIsReadAtOnce(t *testing.T) {
	usual, raised := []any{"proto-max-bulk-len", "33554432"}, []any{"proto-max-bulk-len", "50331648"}
	unknown, value := ReplyError("ERR unknown command 'CONFIG'"), string(make([]byte, 40<<20))
	for _, test := range []struct {
		name           string
		source, target Ask
		want           Type
	}{
		{"the usual bound", serverWithLongString(usual, value), nil, Bitmap},
		{"no CONFIG", serverWithLongString(unknown, value), nil, String},
		{"no CONFIG and little memory", serverWithLongString(unknown, ReplyError("ERR read it in parts with GETRANGE")), nil, Bitmap},
		{"a standby", serverWithLongString(unknown, value), serverWithLongString(usual, nil), Bitmap},
		{"a standby with a raised bound", serverWithLongString(unknown, value), serverWithLongString(raised, nil), String},
	} {
		var got []Type
		r := Reader{Ask: test.source, Target: test.target}
		err := r.readAll(t.Context(), []string{"k"}, func(k *Key) error {
			got = append(got, k.Type)
			return nil
		})
		if err != nil || !slices.Equal(got, []Type{test.want}) {
			t.Errorf("%s: got %v, %v; want a %s", test.name, got, err, test.want)
		}
	}
}
