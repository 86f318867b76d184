package resp

import (
	"math"
	"strconv"
)

// AppendError appends the error reply "-line"; line begins with a code such as ERR. CR and LF are replaced by blanks.
func AppendError(dst []byte, line string) []byte { return appendLine(dst, '-', line) }

// AppendSimple appends the simple string "+line". CR and LF are replaced by blanks.
func AppendSimple(dst []byte, line string) []byte { return appendLine(dst, '+', line) }

// AppendOK appends "+OK".
func AppendOK(dst []byte) []byte { return append(dst, "+OK\r\n"...) }

func appendLine(dst []byte, kind byte, s string) []byte {
	dst = append(dst, kind)
	start := len(dst)
	dst = append(dst, s...)
	for i, c := range dst[start:] {
		if c == '\r' || c == '\n' {
			dst[start+i] = ' '
		}
	}
	return append(dst, '\r', '\n')
}

// AppendInt appends the integer reply ":n".
func AppendInt(dst []byte, n int64) []byte { return appendHeader(dst, ':', n) }

// AppendBulkHeader appends the header of a bulk string; the caller must append n bytes, CR and LF.
func AppendBulkHeader(dst []byte, n int) []byte { return appendHeader(dst, '$', int64(n)) }

// AppendBulk appends b as a bulk string.
func AppendBulk[T ~[]byte | ~string](dst []byte, b T) []byte {
	dst = AppendBulkHeader(dst, len(b))
	dst = append(dst, b...)
	return append(dst, '\r', '\n')
}

// AppendNull appends the RESP3 null.
func AppendNull(dst []byte) []byte { return append(dst, "_\r\n"...) }

// AppendNullArray appends the null of RESP2 that stands for an array. Downgrade keeps it. Clients with RESP3 must get
// AppendNull instead.
func AppendNullArray(dst []byte) []byte { return append(dst, nullArray...) }

const nullArray = "*-1\r\n"

// IsNullArray reports whether a reply is the result of AppendNullArray.
func IsNullArray(reply []byte) bool { return string(reply) == nullArray }

// AppendBool appends "#t" or "#f".
func AppendBool(dst []byte, v bool) []byte {
	if v {
		return append(dst, "#t\r\n"...)
	}
	return append(dst, "#f\r\n"...)
}

// AppendVerbatim appends text as a verbatim string, which clients display unquoted.
func AppendVerbatim(dst []byte, text string) []byte { return AppendVerbatimAs(dst, "txt", text) }

// AppendVerbatimAs is like AppendVerbatim for a text in another format, such as "mkd". The format has three characters.
func AppendVerbatimAs(dst []byte, format, text string) []byte {
	dst = appendHeader(dst, '=', int64(len(text)+4))
	dst = append(dst, (format + "   ")[:3]...)
	dst = append(dst, ':')
	dst = append(dst, text...)
	return append(dst, '\r', '\n')
}

// AppendBigNumber appends an integer of any size, given by its digits. CR and LF are replaced by blanks.
func AppendBigNumber(dst []byte, digits string) []byte { return appendLine(dst, '(', digits) }

// AppendArray appends the header of an array; the caller must append n values.
func AppendArray(dst []byte, n int) []byte { return appendHeader(dst, '*', int64(n)) }

// AppendMap appends the header of a map; the caller must append n pairs of key and value.
func AppendMap(dst []byte, n int) []byte { return appendHeader(dst, '%', int64(n)) }

// AppendSet appends the header of a set; the caller must append n values.
func AppendSet(dst []byte, n int) []byte { return appendHeader(dst, '~', int64(n)) }

// AppendCommand appends a command in the form that clients send.
func AppendCommand[T ~[]byte | ~string](dst []byte, args ...T) []byte {
	dst = AppendArray(dst, len(args))
	for _, a := range args {
		dst = AppendBulk(dst, a)
	}
	return dst
}

func appendHeader(dst []byte, kind byte, n int64) []byte {
	switch u := uint64(n); { // most lengths and counts are short
	case u < 10:
		return append(dst, kind, byte('0'+u), '\r', '\n')
	case u < 100:
		return append(dst, kind, byte('0'+u/10), byte('0'+u%10), '\r', '\n')
	case u < 1000:
		return append(dst, kind, byte('0'+u/100), byte('0'+u/10%10), byte('0'+u%10), '\r', '\n')
	}
	return append(strconv.AppendInt(append(dst, kind), n, 10), '\r', '\n')
}

// ParseInt parses a decimal integer with the rules of Redis' string2ll: an optional '-', no '+', no leading zeros, no
// blanks, and within 64 bits. ok is false for any other input.
func ParseInt[T ~[]byte | ~string](b T) (int64, bool) {
	if len(b) == 0 || len(b) > 20 {
		return 0, false
	}
	if len(b) == 1 && b[0] == '0' {
		return 0, true
	}
	i, neg := 0, b[0] == '-'
	if neg {
		i = 1
	}
	if i == len(b) || b[i] < '1' || b[i] > '9' {
		return 0, false
	}
	var n uint64
	for ; i < len(b); i++ {
		d := b[i] - '0'
		if d > 9 || n > (math.MaxUint64-uint64(d))/10 {
			return 0, false
		}
		n = n*10 + uint64(d)
	}
	if neg {
		if n > -math.MinInt64 {
			return 0, false
		}
		return -int64(n), true
	}
	return int64(n), n <= math.MaxInt64
}
