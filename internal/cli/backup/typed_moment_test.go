package backup

import (
	"net"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/redis/resp"
)

// serveUnfinished answers each command with a status that has an unfinished restore.
func serveUnfinished(conn net.Conn, name string) {
	defer conn.Close()
	status := resp.AppendBulk([]byte("%1\r\n+backups\r\n%1\r\n+restore\r\n%1\r\n+name\r\n"), name)
	for commands := resp.NewReplyReader(conn, 1<<20); ; {
		if _, err := commands.Read(); err != nil {
			return
		}
		if _, err := conn.Write(status); err != nil {
			return
		}
	}
}

func TestARelativeTimeKeepsItsMomentWithReplace(t *testing.T) {
	for typed, want := range map[string]time.Time{"10 minutes ago": time.Date(2027, 1, 5, 14, 2, 0, 0, time.UTC), "latest": {}} {
		o := RestoreOptions{Replace: true, Typed: typed}
		node := client.Login{Addr: "fake", Through: func() net.Conn {
			near, far := net.Pipe()
			go serveUnfinished(far, "backup at 2027-01-05T14:02:00.000Z, 0"+o.typedMark())
			return near
		}}
		if got, err := UnfinishedMoment(t.Context(), node, o); err != nil || !got.Equal(want) {
			t.Errorf("%q continues at %v, %v; want %v", typed, got, err, want)
		}
		o.Only.Database = new(0)
		if got, err := UnfinishedMoment(t.Context(), node, o); err != nil || !got.IsZero() {
			t.Errorf("%q for other keys continues at %v, %v", typed, got, err)
		}
	}
}
