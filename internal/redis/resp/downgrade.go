package resp

import "slices"

// Downgrade appends reply, one complete RESP3 reply, to dst in RESP2. If reply is anything else it returns dst
// unchanged and ErrReply.
func Downgrade(dst, reply []byte) ([]byte, error) {
	if len(reply) > 0 {
		switch reply[0] {
		case '+', '-', ':', '$': // identical in both protocols, and nearly all replies
			return append(dst, reply...), nil
		case '*':
			if OnlyBulkStrings(reply) {
				return append(dst, reply...), nil
			}
		}
	}
	dst = slices.Grow(dst, len(reply))
	start := len(dst)
	at := 0
	for left := int64(1); left > 0; left-- {
		t, err := Next(reply[at:])
		if err != nil {
			return dst[:start], ErrReply
		}
		at += t.Size
		switch t.Kind {
		case '_':
			if reply[at-t.Size] == '*' {
				dst = AppendNullArray(dst)
			} else {
				dst = append(dst, "$-1\r\n"...)
			}
		case '#':
			if t.Text[0] == 't' {
				dst = append(dst, ":1\r\n"...)
			} else {
				dst = append(dst, ":0\r\n"...)
			}
		case ',', '(':
			dst = AppendBulk(dst, t.Text)
		case '=':
			dst = AppendBulk(dst, t.Text[4:])
		case '!':
			dst = AppendError(dst, string(t.Text))
		case '*', '%', '~', '>':
			dst = AppendArray(dst, int(t.N))
			left += t.N
		case '|':
			for range t.N {
				n, err := Len(reply[at:])
				if err != nil {
					return dst[:start], ErrReply
				}
				at += n
			}
			left++
		default:
			dst = append(dst, reply[at-t.Size:at]...)
		}
		if left-1 > int64(len(reply)-at) {
			return dst[:start], ErrReply
		}
	}
	if at != len(reply) {
		return dst[:start], ErrReply
	}
	return dst, nil
}

// OnlyBulkStrings reports whether a reply is exactly one array of bulk strings, as most long replies are.
func OnlyBulkStrings(reply []byte) bool {
	left, at := plainHeader(reply, 0, '*')
	for ; left > 0 && at > 0; left-- {
		var size int
		size, at = plainHeader(reply, at, '$')
		end := at + size
		if at == 0 || end+2 > len(reply) || reply[end] != '\r' || reply[end+1] != '\n' {
			return false
		}
		at = end + 2
	}
	return at > 0 && at == len(reply)
}

// plainHeader returns the number in the header of a kind at a position, and the position after it. That is 0 unless the number has one to
// nine digits, without a needless zero.
func plainHeader(b []byte, at int, kind byte) (n, next int) {
	if at+3 >= len(b) || b[at] != kind {
		return 0, 0
	}
	i := at + 1
	for ; i < min(len(b), at+10) && b[i]-'0' <= 9; i++ {
		n = 10*n + int(b[i]-'0')
	}
	if i == at+1 || b[at+1] == '0' && i > at+2 || i+1 >= len(b) || b[i] != '\r' || b[i+1] != '\n' {
		return 0, 0
	}
	return n, i + 2
}
