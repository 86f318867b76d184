package standby

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/resp"
)

// refuseAll answers each command but HELLO with an error.
func refuseAll(conn net.Conn, refusal string) {
	defer conn.Close()
	for commands := resp.NewReplyReader(conn, 1<<20); ; {
		command, err := commands.Read()
		if err != nil {
			return
		}
		reply := "-" + refusal + "\r\n"
		if string(command.Elems[0].Text) == "HELLO" {
			reply = "+OK\r\n"
		}
		if _, err := io.WriteString(conn, reply); err != nil {
			return
		}
	}
}

// A cluster that does not tell its id may be the source itself, so none of its keys counts as surplus.
func TestNoSurplusIsDeletedInAnUnknownCluster(t *testing.T) {
	refusing := func(refusal string) client.Login {
		return client.Login{Addr: "fake", Through: func() net.Conn {
			near, far := net.Pipe()
			go refuseAll(far, refusal)
			return near
		}}
	}
	login := refusing("NOPERM this user may not run the command")
	quiet := backup.Progress{Log: io.Discard, Show: func(string) {}}
	_, err := Open(t.Context(), login, Options{Source: "0123456789", Replace: true, DeleteSurplus: true, Progress: quiet})
	if err == nil || !strings.Contains(err.Error(), "the target is not the source") {
		t.Errorf("the error is %v", err)
	}
	if _, err := target.Connect(t.Context(), refusing("ERR unknown command 'QUORD.RING'")); err == nil || mayBeQuord(err) {
		t.Errorf("a Redis counts as Quord: %v", err)
	}
}
