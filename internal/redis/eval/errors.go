package eval

import "fmt"

// Error replies shared by several commands, with the texts of Redis.
const (
	ErrWrongType   = "WRONGTYPE Operation against a key holding the wrong kind of value"
	ErrNotInteger  = "ERR value is not an integer or out of range"
	ErrNotFloat    = "ERR value is not a valid float"
	ErrSyntax      = "ERR syntax error"
	ErrOverflow    = "ERR increment or decrement would overflow"
	ErrNaN         = "ERR increment would produce NaN or Infinity"
	ErrTooLong     = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
	errNXAndOthers = "ERR NX and XX, GT or LT options at the same time are not compatible"
	errGTAndLT     = "ERR GT and LT options at the same time are not compatible"
	ErrCursor      = "ERR invalid cursor"
	ErrNoKey       = "ERR no such key"
	ErrPositive    = "ERR value is out of range, must be positive"
)

func WrongArity(name string) string {
	return "ERR wrong number of arguments for '" + name + "' command"
}

func InvalidExpire(name string) string { return "ERR invalid expire time in '" + name + "' command" }

func ResultTooLarge(v View) string {
	m := v.Memory()
	return m.Named(fmt.Sprintf("ERR the result would take more than %d bytes", m.Reply))
}
