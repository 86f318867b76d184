package keycopy

import (
	"bytes"
	"testing"
)

// The follower of a standby that catches up must neither hold all changed elements in memory, nor forget a change.
func TestChangesAreBounded(t *testing.T) {
	var c Changes
	add := func(key string, member []byte) {
		c.Note(0, [][]byte{[]byte("SADD"), []byte(key), member}, [][]byte{[]byte(key)})
	}
	add("early", []byte("a"))
	for i := range byte(maxChangeBytes >> 20) {
		add("large", bytes.Repeat([]byte{i}, 1<<20))
	}
	add("late", []byte("a"))
	if k := c.Keys[0]; c.Count != 3 || len(k["early"].elements) != 1 || k["large"].elements != nil || k["late"].elements != nil {
		t.Errorf("%d keys with %d, %d and %d elements", c.Count, len(k["early"].elements), len(k["large"].elements), len(k["late"].elements))
	}
}
