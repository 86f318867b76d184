package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/noun"
)

// maxLogLines bounds the number of lines that an eventLog keeps: the newest.
const maxLogLines = 20_000

// eventLog is the readable log of a run.
type eventLog struct {
	lines []line
	sink  func(at time.Duration, text string) // also receives each line at once; may be nil
}

// line is one line of an eventLog. about is the index of its group, or -1 if it concerns none.
type line struct {
	at    time.Duration
	about int
	text  string
}

// logf adds a line to the event log.
func (w *World) logf(format string, args ...any) { w.logGroup(-1, format, args...) }

// logGroup adds a line about a group.
func (w *World) logGroup(group int, format string, args ...any) {
	c := &w.log
	if w.cfg.Quiet && c.sink == nil {
		return
	}
	l := line{w.now, group, fmt.Sprintf(format, args...)}
	if c.sink != nil {
		c.sink(l.at, l.text)
	}
	if len(c.lines) >= 2*maxLogLines {
		c.lines = append(c.lines[:0], c.lines[len(c.lines)-maxLogLines:]...)
	}
	c.lines = append(c.lines, l)
}

// between returns the lines of a time span. With a group other than -1 it leaves out the lines about other groups.
func (c *eventLog) between(from, to time.Duration, group int) []line {
	var found []line
	for _, l := range c.lines {
		if l.at >= from && l.at <= to && (group < 0 || l.about < 0 || l.about == group) {
			found = append(found, l)
		}
	}
	return found
}

// Recent returns the last lines of the event log.
func (w *World) Recent(lines int) string {
	var b strings.Builder
	for _, l := range w.log.lines[max(0, len(w.log.lines)-lines):] {
		fmt.Fprintf(&b, "%s  %s\n", clock(l.at), strings.TrimSpace(l.text))
	}
	return b.String()
}

// clock formats a time for an account.
func clock(at time.Duration) string {
	ms := at.Milliseconds()
	return fmt.Sprintf("%3d:%02d.%03d", ms/60_000, ms/1000%60, ms%1000)
}

var plural = noun.Count[int]

// attributes formats the attributes of a core's event.
func attributes(attrs []any) string {
	var b strings.Builder
	for i := 0; i+1 < len(attrs); i += 2 {
		fmt.Fprintf(&b, " %v=%v", attrs[i], attrs[i+1])
	}
	return b.String()
}
