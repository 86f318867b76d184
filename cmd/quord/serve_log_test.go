package main

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
)

// A script writes any text to the log with redis.log. It must neither control the terminal nor forge a line.
func TestUsersTextStaysTextOnATerminal(t *testing.T) {
	const text = "\x1b[2J\x1b]0;title\a\nforged \\x1b[2J"
	var out strings.Builder
	terminalLogger(&out, slog.LevelInfo).Info("a line", "line", text, "error", errors.New(text))
	if got := out.String(); strings.Contains(got, "\x1b[2J") || strings.Contains(got, "\x1b]") || strings.Contains(got, "\a") ||
		strings.Count(got, "\n") != 1 || strings.Count(got, "forged") != 2 {
		t.Errorf("the log has %q", got)
	}
}
