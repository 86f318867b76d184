package resp

import "fmt"

// Limits bounds the size of a command. Zero fields use the defaults.
type Limits struct {
	// MaxArgs is the maximum number of arguments of a command; default 1,048,576.
	MaxArgs int
	// MaxBulk is the maximum length of an argument in bytes; default 512 MiB.
	MaxBulk int
	// MaxCommand is the maximum total length of a command's arguments in bytes; default MaxBulk.
	MaxCommand int
	// MaxPayload replaces MaxBulk for the payload of RESTORE, which may hold many values, if it is higher.
	MaxPayload int
	// MaxSkip is the maximum length of an argument over MaxBulk that the Reader skips; a longer one is a protocol
	// error. Default and minimum MaxBulk.
	MaxSkip int
	// MaxInline is the maximum length of a line, which is an inline command or a header; default 64 KiB.
	MaxInline int
	// Unauthenticated makes errors for MaxArgs and MaxBulk mention the missing authentication, as Redis does.
	Unauthenticated bool
}

// BeforeAuth returns the limits of Redis for a client that has not authenticated yet.
func BeforeAuth() Limits {
	return Limits{MaxArgs: 10, MaxBulk: 16384, MaxCommand: 10 * 16384, MaxInline: 64 << 10, Unauthenticated: true}
}

func (l Limits) withDefaults() Limits {
	if l.MaxArgs <= 0 {
		l.MaxArgs = 1 << 20
	}
	if l.MaxBulk <= 0 {
		l.MaxBulk = 512 << 20
	}
	if l.MaxInline <= 0 {
		l.MaxInline = 64 << 10
	}
	if l.MaxCommand <= 0 {
		l.MaxCommand = l.MaxBulk
	}
	l.MaxSkip = max(l.MaxSkip, l.MaxBulk)
	return l
}

// Exceeded returns the error text for a command that is Oversize. It names the limit.
func (l Limits) Exceeded(c Command) string {
	l = l.withDefaults()
	switch {
	case c.count > l.MaxArgs:
		return fmt.Sprintf("ERR a command of %d arguments is over the limit of %d: send several shorter ones", c.count, l.MaxArgs)
	case c.restore && l.MaxPayload > l.MaxBulk && c.Oversize > l.MaxPayload:
		return fmt.Sprintf("ERR a payload of %d bytes is over the limit of %d bytes for one request: `quord import` moves keys of any size", c.Oversize, l.MaxPayload)
	case c.Oversize > l.MaxBulk:
		return fmt.Sprintf("ERR an argument of %d bytes is over the limit of %d bytes for a value (--max-value)", c.Oversize, l.MaxBulk)
	}
	return fmt.Sprintf("ERR a command of %d bytes is over the limit of %d bytes for all of its arguments (about twice --max-value, "+
		"and at most a sixth of the machine's memory)", c.total, l.MaxCommand)
}

// ProtocolError is returned when the rest of a stream cannot be parsed. Redis answers with the same text after "ERR "
// before it closes the connection.
type ProtocolError string

func (e ProtocolError) Error() string { return "Protocol error: " + string(e) }

func errExpectedBulk(got byte) ProtocolError {
	return ProtocolError(fmt.Sprintf("expected '$', got '%c'", got))
}

const (
	errMultibulk       ProtocolError = "invalid multibulk length"
	errMultibulkNoAuth ProtocolError = "unauthenticated multibulk length"
	errMultibulkLine   ProtocolError = "too big mbulk count string"
	errBulk            ProtocolError = "invalid bulk length"
	errBulkNoAuth      ProtocolError = "unauthenticated bulk length"
	errBulkLine        ProtocolError = "too big bulk count string"
	errBulkEnd         ProtocolError = "expected CRLF after a bulk string"
	errInline          ProtocolError = "too big inline request"
	errQuotes          ProtocolError = "unbalanced quotes in request"
)
