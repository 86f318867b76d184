package serial

import "github.com/quorddb/quord/internal/redis/resp"

// Text returns the text of a reply for History.Answered.
func Text(v resp.Value) string {
	switch v.Kind {
	case '_':
		return Nil
	case '*':
		elements := make([]string, len(v.Elems))
		for i, e := range v.Elems {
			elements[i] = Text(e)
		}
		return Array(elements...)
	}
	return string(v.Text)
}
