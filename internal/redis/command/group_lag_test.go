package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// Autoscalers read the lag of a group, and the history records its count of read entries. Format 3 keeps its wrong numbers.
func TestCountsOfAGroup(t *testing.T) {
	const (
		add, read = "xadd s maxlen 10 * f v;", "xreadgroup group g c streams s >;"
		highest   = "9223372036854775807"
	)
	burst := add + read + strings.Repeat(add, 100)
	// The numbers are entries-read and lag.
	for name, c := range map[string]struct{ lines, before, want string }{
		"all read":       {burst + read + add + read, ":12 :90", ":102 :0"},
		"none read":      {burst, ":1 :100", ":1 :10"},
		"some read":      {burst + "xreadgroup group g c count 3 streams s >;", ":4 :97", ":94 :7"},
		"all trimmed":    {burst + "xtrim s maxlen 0;", ":1 :100", ":1 :0"},
		"too many read":  {add + "xgroup setid s g 0 entriesread " + highest + ";" + read, "_ :0", ":1 :0"},
		"and more left":  {add + add + add + "xgroup setid s g 1000-0 entriesread " + highest + ";xreadgroup group g c count 1 streams s >;", "_ _", "_ _"},
		"fewer added":    {burst + read + "xsetid s 1000-100 entriesadded 10;", ":11 :-1", ":101 :0"},
		"too many added": {add + "xsetid s 9999 entriesadded " + highest + ";" + read + add + read, "_ _", ":" + highest + " :0"},
	} {
		for f, want := range map[format.Number]string{format.GroupLags.Since - 1: c.before, format.GroupLags.Since: c.want} {
			v := &memview.View{Rules: f, Time: 1000}
			after := func(lines string) string {
				for line := range strings.SplitSeq(strings.TrimSuffix(lines, ";"), ";") {
					if reply := run(v, words(line)); reply[0] == '-' {
						t.Fatalf("%s: %s: %s", name, line, reply)
					}
				}
				_, counts, _ := strings.Cut(run(v, words("xinfo groups s")), "entries-read")
				return strings.TrimSpace(strings.Replace(counts, "\r\n$3\r\nlag\r\n", " ", 1))
			}
			if got := after("xgroup create s g 0 mkstream;" + c.lines); got != want {
				t.Errorf("%s in format %d: %q, want %q", name, f, got, want)
			}
			v.Rules = format.GroupLags.Since
			if got := after(add + read + add); !strings.HasSuffix(got, " :1") && name != "too many added" {
				t.Errorf("%s in format %d: a read after the raise leaves %q, want a lag of 1", name, f, got)
			}
		}
	}
}
