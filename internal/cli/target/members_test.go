package target

import (
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Over months all machines of a cluster are replaced. When its own node goes, a follower knows the present ones.
func TestAConnectionLearnsOfNewMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var member atomic.Value
		member.Store("old:6379")
		serve := func(far net.Conn) {
			for commands := resp.NewReplyReader(far, 1<<20); ; {
				if _, err := commands.Read(); err != nil {
					return
				}
				_, _ = far.Write(resp.AppendBulk([]byte("%1\r\n+nodes\r\n*1\r\n%1\r\n+addr\r\n"), member.Load().(string))) // the next read fails too
			}
		}
		c, err := Connect(t.Context(), client.Login{Addr: "named:6379", Through: func() net.Conn {
			near, far := net.Pipe()
			go serve(far)
			return near
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		member.Store("new:6379")
		time.Sleep(learnEvery)
		if _, err := c.Do(t.Context(), "PING"); err != nil || !slices.Equal(c.addrs, []string{"named:6379", "new:6379"}) {
			t.Errorf("the addresses are %v, %v", c.addrs, err)
		}
	})
}
