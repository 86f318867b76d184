package standalone

import (
	"io"
	"net"
	"testing"
	"testing/synctest"

	"github.com/quorddb/quord/internal/cli/client"
)

// A node that cannot count its keys at a start may have none, so the dump may be the last copy of the data.
func TestANodeThatCannotCountItsKeysKeepsItsSave(t *testing.T) {
	for size, keeps := range map[string]bool{"-TRYAGAIN the time is not confirmed": true, ":1": false} {
		synctest.Test(t, func(t *testing.T) {
			w := savedWorld(t)
			w.reopen()
			w.write("write", []string{w.newKey()})
			c := client.New(client.Login{Addr: "this node", Protocol: 2, Through: func() net.Conn {
				near, far := net.Pipe()
				go func() { _, _ = io.Copy(io.Discard, far) }()
				go func() { _, _ = io.WriteString(far, "+OK\r\n"+size+"\r\n") }()
				return near
			}}, 0)
			defer c.Close()
			w.node.takeNote(func(ifUnknown bool) bool { return isEmpty(t.Context(), c, ifUnknown) })
			if got := w.node.lineage.KeepOwn; got != keeps {
				t.Errorf("DBSIZE answers %s, and the dump is kept: %v", size, got)
			}
		})
	}
}
