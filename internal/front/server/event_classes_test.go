package server

import (
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// A letter that older nodes do not know would switch off all their events.
func TestLaterEventClassesNeedTheRaise(t *testing.T) {
	const name = "notify-keyspace-events"
	node := newFakeNode(t, 1)
	node.format = format.FieldEvents.Since - 1
	c := newTestServer(t, Config{}, node).dial()
	for _, letter := range []string{"a", "o", "c", "S", "T", "I", "V"} {
		c.wantPrefix("(error) ERR CONFIG SET failed (possibly related to argument '"+name+"') - '"+letter+"' needs format 6", "CONFIG", "SET", name, "Eh"+letter)
	}
	c.want(`"OK"`, "CONFIG", "SET", name, "g$lshzxetdnKEm")
	c.want(`["`+name+`" "AnKEm"]`, "CONFIG", "GET", name)
}
