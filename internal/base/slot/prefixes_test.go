package slot

import "testing"

// A search that does not know of a move may miss a key.
func TestMayMove(t *testing.T) {
	family, err := NewFamilies([]string{"bull:mail:"})
	if err != nil {
		t.Fatal(err)
	}
	stays := Keyspace{Prefix: "kept:"}
	moving := &Layout{Moving: true, Kept: []Keyspace{stays, {Database: 3}}, Next: []Keyspace{{Prefix: "user:7:"}, stays}, NextFamilies: family}
	for prefix, want := range map[string]bool{"": true, "user:": true, "user:7:cart": true, "user:8": false, "kept:": false, "bull:": true, "bull:x": false} {
		if moving.MayMove(0, prefix) != want || moving.Turned().MayMove(0, prefix) != want {
			t.Errorf("the prefix %q: want %t", prefix, want)
		}
		if !moving.MayMove(3, prefix) || moving.Arrived().MayMove(0, prefix) {
			t.Errorf("the prefix %q stays in a database that moves, or moves after the end", prefix)
		}
	}
}
