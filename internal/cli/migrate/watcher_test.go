package migrate

import "testing"

// A key that expires at the source is not a write of a program, also if it is a hash whose last field expires.
func TestExpiriesAreNoWrites(t *testing.T) {
	for _, c := range []struct {
		events []string
		wrote  bool
	}{
		{[]string{"expired"}, false},
		{[]string{"hexpired", "del"}, false},
		{[]string{"hexpired"}, false},
		{[]string{"del"}, true},
		{[]string{"hexpired", "hset", "del"}, true},
		{[]string{"set"}, true},
	} {
		w := watcher{keys: map[changedKey]struct{}{}}
		for _, event := range c.events {
			w.note("__keyevent@3__:"+event, "key")
		}
		if w.written() != c.wrote {
			t.Errorf("after %v, the key was written: %t", c.events, !c.wrote)
		}
	}
}
