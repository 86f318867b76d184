package jsontext

// Layout holds the white space that the options of JSON.GET ask for.
type Layout struct {
	// Newline stands before each child and before the end of a container with children. Indent follows it once for each level.
	// Space follows each colon.
	Newline, Indent, Space []byte
}

// IsCompact reports whether the layout adds nothing.
func (l *Layout) IsCompact() bool { return len(l.Newline)+len(l.Indent)+len(l.Space) == 0 }

// Apply returns a text with the white space of the layout. ok is false if that takes more than limit bytes.
func (l *Layout) Apply(text []byte, limit int) (out []byte, ok bool) {
	depth := 0
	line := func() {
		out = append(out, l.Newline...)
		for i := 0; i < depth && len(l.Indent) > 0 && len(out) <= limit; i++ {
			out = append(out, l.Indent...)
		}
	}
	for at := 0; at < len(text) && len(out) <= limit; at++ {
		switch c := text[at]; {
		case c == '"', (c == '[' || c == '{') && (text[at+1] == ']' || text[at+1] == '}'):
			n := End(text[at:])
			out, at = append(out, text[at:at+n]...), at+n-1
		case c == '[' || c == '{':
			out, depth = append(out, c), depth+1
			line()
		case c == ']' || c == '}':
			depth--
			line()
			out = append(out, c)
		case c == ',':
			out = append(out, c)
			line()
		case c == ':':
			out = append(append(out, c), l.Space...)
		default:
			out = append(out, c)
		}
	}
	return out, len(out) <= limit
}
