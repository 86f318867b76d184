package server

import (
	"net"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// A node makes one measurement at a time, so one that an operator has interrupted must not go on.
func TestAMeasurementEndsWithItsClient(t *testing.T) {
	t.Parallel()
	node, closed := newFakeNode(t, 1), make(chan struct{})
	node.onRead = func(*request.Request) { <-closed }
	s := newTestServer(t, Config{}, node)
	c := s.dial()
	c.want(`"OK"`, "SET", "some:key", "v")
	c.send([]byte("QUORD.USAGE\r\n"))
	err := c.conn.(impatient).Conn.(*net.TCPConn).CloseWrite()
	close(closed)
	if err != nil {
		t.Fatal(err)
	}
	if got := c.reply(); strings.Contains(got, "some:") || !strings.Contains(got, "the connection is closing") {
		t.Errorf("the client that has closed its side gets %s", got)
	}
	if got := s.dial().do("QUORD.USAGE"); !strings.Contains(got, "some:") || strings.Contains(got, "closing") {
		t.Errorf("the next client gets %s", got)
	}
}
