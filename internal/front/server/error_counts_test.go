package server

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// The text of a script's error is the user's. It must not become a label that spoils /metrics, or a false line of INFO.
func TestErrorCodesOfScripts(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c := s.dial()
	for _, text := range []string{"\xff\xfe x", "a:count=7 x", "\x1b[2J", `a"b c`, strings.Repeat("A", 1000) + " x", "LIMIT reached", "LOCKED"} {
		c.wantPrefix("(error) ", "EVAL", "return {err=ARGV[1]}", "0", text)
	}
	if got, want := s.Metrics().Errors, map[string]uint64{"ERR": 5, "LIMIT": 1, "LOCKED": 1}; !maps.Equal(got, want) {
		t.Errorf("the errors count as %v, want %v", got, want)
	}
}

func TestMadeUpCodesDoNotDisplaceOurs(t *testing.T) {
	var e errorCounts
	for i := range 2 * maxErrorCodes {
		e.add(fmt.Appendf(nil, "-E%d x\r\n", i))
	}
	e.add([]byte("-UNCERTAIN x\r\n"))
	if got := e.load(); len(got) != maxErrorCodes+2 || got["ERR"] != maxErrorCodes || got["UNCERTAIN"] != 1 {
		t.Errorf("%d codes; ERR counts %d, UNCERTAIN %d", len(got), got["ERR"], got["UNCERTAIN"])
	}
}
