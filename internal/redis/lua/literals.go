package lua

// Literals calls fn with each string literal of a text, up to the first malformed token.
func Literals(text string, fn func(literal string)) {
	defer func() {
		switch e := recover().(type) {
		case nil, *Error:
		default:
			panic(e)
		}
	}()
	s := scanner{text: text, line: 1, lastLine: 1}
	for s.next(); s.kind != tokenEnds; s.next() {
		if s.kind == tokenString {
			fn(s.str)
		}
	}
}
