// Package eventlog collects the log messages of pure packages, which the shell writes to the node's log.
package eventlog

// Level is the severity of an Entry, with the values of log/slog.
type Level int

// The levels.
const (
	Debug Level = -4
	Info  Level = 0
	Warn  Level = 4
	Error Level = 8
)

// Entry is a log message. Attrs alternates keys and values.
type Entry struct {
	Level Level
	Text  string
	Attrs []any
}

// Limit bounds the entries that wait to be taken. Further ones are dropped.
const Limit = 4096

// Log holds the entries since the last call of Take. The zero value is ready for use. One goroutine uses it.
type Log struct{ entries []Entry }

// Debug adds an entry of that level, and so do the other three.
func (l *Log) Debug(text string, attrs ...any) { l.add(Debug, text, attrs) }

// Info adds an entry.
func (l *Log) Info(text string, attrs ...any) { l.add(Info, text, attrs) }

// Warn adds an entry.
func (l *Log) Warn(text string, attrs ...any) { l.add(Warn, text, attrs) }

// Error adds an entry.
func (l *Log) Error(text string, attrs ...any) { l.add(Error, text, attrs) }

func (l *Log) add(level Level, text string, attrs []any) {
	if len(l.entries) < Limit {
		l.entries = append(l.entries, Entry{level, text, attrs})
	}
}

// Len returns the number of entries.
func (l *Log) Len() int { return len(l.entries) }

// Take returns the entries and removes them.
func (l *Log) Take() []Entry {
	e := l.entries
	l.entries = nil
	return e
}
