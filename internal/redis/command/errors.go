package command

// Error replies shared by several commands, with the texts of Redis.
const (
	errWrongType   = "WRONGTYPE Operation against a key holding the wrong kind of value"
	errNotInteger  = "ERR value is not an integer or out of range"
	errNotFloat    = "ERR value is not a valid float"
	errSyntax      = "ERR syntax error"
	errOverflow    = "ERR increment or decrement would overflow"
	errDecrement   = "ERR decrement would overflow"
	errNaN         = "ERR increment would produce NaN or Infinity"
	errOffset      = "ERR offset is out of range"
	errTooLong     = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
	errNXAndOthers = "ERR NX and XX, GT or LT options at the same time are not compatible"
	errGTAndLT     = "ERR GT and LT options at the same time are not compatible"
	errCursor      = "ERR invalid cursor"
	errDatabase    = "ERR DB index is out of range"
	errNoKey       = "ERR no such key"
	errSameKey     = "ERR source and destination objects are the same"
)
