// Package resp implements the Redis protocol, RESP2 and RESP3, for servers and clients.
//
// It contains
//   - Reader, which parses a client's commands from a stream: arrays of bulk strings, and inline commands as typed
//     by a person;
//   - the Append functions, which build replies in RESP3, and Downgrade, which converts a complete RESP3 reply to
//     RESP2 by syntax alone;
//   - Value, Parse and ReplyReader, which parse replies on the client side.
//
// The package knows no commands, writes no logs and opens no connections: it works on an io.Reader and slices. It is
// pure.
//
// # Limits
//
// The Reader checks an announced length before it allocates memory. The buffer grows with the received bytes, to at
// most twice their size, plus a small amount per argument. A client that announces much and sends little therefore
// costs little. The Reader skips a command with too long or too many arguments and returns it as Oversize: the
// client gets a specific error and keeps its connection. If the rest of the stream cannot be parsed, the Reader returns
// a ProtocolError with the same text as Redis.
//
// # Wire format
//
// A command is an array of bulk strings:
//
//	'*' count CRLF  then count times  '$' length CRLF bytes CRLF
//
// or one line of words that ends with LF; a CR before the LF is dropped. Words are separated by blanks. A word in "..."
// may contain \xHH, \n, \r, \t, \b, \a and any other escaped byte, and one in '...' may contain \'.
//
// A reply starts with one byte for its type:
//
//	RESP2: '+' line  '-' error line  ':' integer  '$' length CRLF bytes  '*' count CRLF values
//	RESP3: '_' null  '#' t or f  ',' double  '(' big number  '!' length CRLF error  '=' length CRLF txt:bytes
//	       '%' count CRLF pairs  '~' count CRLF values  '>' count CRLF values (a push)  '|' count CRLF pairs (attributes)
//
// Downgrade converts '_' to "$-1", '#' to ":1" or ":0", ',' and '(' and '=' to a bulk string, '!' to an error line, '%'
// to an array of twice the count, and '~' and '>' to an array. It drops attributes.
//
// # Concurrency
//
// The types are not safe for concurrent use; the functions hold no state.
package resp
