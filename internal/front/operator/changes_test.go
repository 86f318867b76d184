package operator

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/history"
)

// The options come in any order. Before its format, WITHCAUSES names the raise, and the other errors are those of that format.
func TestOptionsOfChanges(t *testing.T) {
	parse := func(text string, f format.Number) (changesOptions, string) {
		return parseChanges(bytes.Fields([]byte(text)), f)
	}
	reply, before := &history.Reply{Transactions: make([]history.Transaction, 1)}, format.CausesOfRemovals.Since-1
	for text, want := range map[string][]byte{
		"WITHCAUSES BLOCK 5 MATCH withcauses": reply.AppendWithCauses(nil),
		"match withcauses block 5 withcauses": reply.AppendWithCauses(nil),
		"BLOCK 5 MATCH withcauses":            reply.Append(nil),
	} {
		o, problem := parse(text, format.Newest)
		if problem != "" || o.block != 5*time.Millisecond || string(o.pattern) != "withcauses" || !bytes.Equal(o.appendReply(reply, nil), want) {
			t.Errorf("%s: %+v, %s", text, o, problem)
		}
	}
	if _, problem := parse("WITHCAUSES", before); !strings.HasPrefix(problem, "ERR WITHCAUSES needs format 7") {
		t.Errorf("before the raise: %s", problem)
	}
	const usage = "ERR syntax error: QUORD.CHANGES <cursor | $> [BLOCK milliseconds] [MATCH pattern]"
	for f, want := range map[format.Number]string{before: usage, format.Newest: usage + " [WITHCAUSES]"} {
		if _, problem := parse("CAUSES", f); problem != want {
			t.Errorf("a wrong option in format %d: %s", f, problem)
		}
	}
}

func FuzzParseChanges(f *testing.F) {
	f.Add([]byte("BLOCK 5 WITHCAUSES MATCH a*"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if o, problem := parseChanges(bytes.Fields(text), format.Newest); problem == "" && (o.block < 0 || o.block > maxBlock || o.appendReply == nil) {
			t.Errorf("the options are %+v", o)
		}
	})
}
