package target

import (
	"io"
	"net"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A copy without a mark would be refused by a promoted cluster, or could go on after a promotion.
func TestALoginIsMarkedOrGetsAnError(t *testing.T) {
	const fails = role.Role(-1)
	for reply, want := range map[string]role.Role{
		":4\r\n": 4, "-ERR unknown command 'QUORD.FOLLOW'\r\n": 0, "-NOPERM no\r\n": 0,
		"": fails, "-TRYAGAIN the node starts\r\n": fails, "-LOADING wait\r\n": fails, "-READONLY a standby\r\n": fails,
	} {
		l := client.Login{Addr: "fake", Through: func() net.Conn {
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				if _, err := resp.NewReplyReader(far, 100).Read(); err == nil {
					_, _ = io.WriteString(far, reply) // the client reports an error
				}
			}()
			return near
		}}
		l, err := Marked(t.Context(), l)
		if (err != nil) != (want == fails) || err == nil && !slices.Equal(l.Greetings, markOf(want)) || err != nil && l.Greetings != nil {
			t.Errorf("after %q: %v, with the mark %v", reply, err, l.Greetings)
		}
	}
}
