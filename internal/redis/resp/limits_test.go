package resp

import (
	"strings"
	"testing"
	"testing/iotest"
)

// A client learns which limit its command has exceeded, and keeps its connection.
func TestARefusalNamesItsLimit(t *testing.T) {
	limits := Limits{MaxArgs: 4, MaxBulk: 8, MaxCommand: 20, MaxSkip: 100}
	for input, want := range map[string]string{
		"*5\r\n" + strings.Repeat("$0\r\n\r\n", 5):        "a command of 5 arguments is over the limit of 4:",
		"*2\r\n$1\r\na\r\n$9\r\n123456789\r\n":            "an argument of 9 bytes is over the limit of 8 bytes",
		"*4\r\n" + strings.Repeat("$7\r\n1234567\r\n", 4): "a command of 28 bytes is over the limit of 20 bytes",
	} {
		r := NewReader(iotest.OneByteReader(strings.NewReader(input+"*1\r\n$4\r\nPING\r\n")), limits)
		var got []Command
		for len(got) < 2 {
			cmd, ok, err := r.Next()
			if ok {
				got = append(got, cmd)
			} else if err != nil || r.Fill() != nil {
				t.Fatalf("%q: %d commands, then %v", input, len(got), err)
			}
		}
		if text := limits.Exceeded(got[0]); got[0].Oversize == 0 || !strings.Contains(text, want) || string(got[1].Args[0]) != "PING" {
			t.Errorf("%q: %q and then %q; want %q and then PING", input, text, got[1].Args, want)
		}
	}
}
