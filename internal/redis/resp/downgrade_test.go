package resp

import "testing"

// Downgrade copies an array of bulk strings at once. It must take nothing else for one, however a reply is cut or changed.
func TestArraysOfBulkStringsAreRecognised(t *testing.T) {
	const reply = "*3\r\n$0\r\n\r\n$12\r\n$1\r\na\r\n_\r\nxy\r\n$1\r\nb\r\n"
	if !OnlyBulkStrings([]byte(reply)) {
		t.Fatal("the reply is not recognised")
	}
	for i := range len(reply) {
		others := []string{reply[:i], reply + reply[:i+1]}
		for _, c := range []string{"", "0", "1", "$", "*", "_", "\r", "\n", "-"} {
			others = append(others, reply[:i]+c+reply[i+1:])
		}
		for _, other := range others {
			if !OnlyBulkStrings([]byte(other)) {
				continue
			}
			v, rest, err := Parse([]byte(other))
			for _, e := range v.Elems {
				if e.Kind != '$' {
					t.Errorf("%q has an element of the kind %c", other, e.Kind)
				}
			}
			if err != nil || len(rest) > 0 {
				t.Errorf("%q is not one reply: %v", other, err)
			}
		}
	}
}
