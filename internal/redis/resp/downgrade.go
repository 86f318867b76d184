package resp

// Downgrade appends reply, one complete RESP3 reply, to dst in RESP2. If reply is anything else it returns dst
// unchanged and ErrReply.
func Downgrade(dst, reply []byte) ([]byte, error) {
	if len(reply) > 0 {
		switch reply[0] {
		case '+', '-', ':', '$': // identical in both protocols, and nearly all replies
			return append(dst, reply...), nil
		}
	}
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
