package server

import (
	"net"
	"strings"
	"testing"
)

// otherMachine is a connection that claims to come from another machine.
type otherMachine struct{ net.Conn }

func (otherMachine) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

func (s *testServer) dialFromOtherMachine() *client {
	near, far := net.Pipe()
	s.t.Cleanup(func() { near.Close() })
	go s.admit(otherMachine{far}, plainAddress)
	return newClient(s.t, impatient{near})
}

// No client on another machine gets in without a password, also after the password was removed.
func TestProtectedMode(t *testing.T) {
	s := newTestServer(t, Config{Standalone: &Standalone{Protected: true}}, newFakeNode(t, 1))
	if got := s.dialFromOtherMachine().reply(); !strings.HasPrefix(got, "(error) DENIED") {
		t.Errorf("got %s", got)
	}
	local := s.dial()
	local.want(`"OK"`, "CONFIG", "SET", "requirepass", "secret")
	local.want(`"OK"`, "ACL", "SETUSER", "open", "on", "nopass", "+@all")
	remote := s.dialFromOtherMachine()
	remote.wantPrefix("(error) WRONGPASS", "AUTH", "open", "any")
	remote.want(`"OK"`, "AUTH", "secret")
	local.want(`"OK"`, "CONFIG", "SET", "requirepass", "")
	remote.want(`"RESET"`, "RESET")
	remote.wantPrefix("(error) WRONGPASS", "AUTH", "default", "any")
	remote.wantPrefix("(error) NOAUTH", "PING")

	newTestServer(t, Config{Standalone: &Standalone{}}, newFakeNode(t, 1)).dialFromOtherMachine().want(`"PONG"`, "PING")
}

// The rules that keep a user from stopping Redis do so here, and the writes before a SHUTDOWN are answered.
func TestShutdown(t *testing.T) {
	var s *testServer
	started := make(chan struct{})
	s = newTestServer(t, Config{Password: "secret", Standalone: &Standalone{Shutdown: func() { <-started; s.stop() }}}, newFakeNode(t, 1))
	close(started)
	admin, c := s.dial(), s.dial()
	c.wantPrefix("(error) NOAUTH", "SHUTDOWN")
	admin.want(`"OK"`, "AUTH", "secret")
	for _, rule := range []string{"-@all", "-@dangerous", "-@admin", "-shutdown"} {
		admin.want(`"OK"`, "ACL", "SETUSER", "app", "on", "nopass", "+@all", rule)
		c.want(`"OK"`, "AUTH", "app", "any")
		c.wantPrefix("(error) NOPERM", "SHUTDOWN")
	}
	admin.wantPrefix("(error) ERR syntax", "SHUTDOWN", "soon")
	admin.want(`"OK"`, "MULTI")
	admin.wantPrefix("(error) ERR Command not allowed", "SHUTDOWN")
	admin.wantPrefix("(error) EXECABORT", "EXEC")
	admin.send([]byte("SET k v\r\nSHUTDOWN NOSAVE\r\nPING\r\n"))
	if got := admin.reply(); got != `"OK"` {
		t.Errorf("got %s", got)
	}
	if v, err := admin.in.Read(); err == nil || s.stopping.Err() == nil {
		t.Errorf("SHUTDOWN has answered %v, or has not stopped the node", v)
	}
}

// OK would promise that a new password outlasts the next start.
func TestStandaloneSavesNoSettings(t *testing.T) {
	c := newTestServer(t, Config{Standalone: &Standalone{}}, newFakeNode(t, 1)).dial()
	c.wantPrefix("(error) ERR Quord does not write", "CONFIG", "REWRITE")
	c.wantPrefix("(error) ERR Quord does not write", "ACL", "SAVE")
}

// A write counts although its client has gone before the reply. Otherwise a stop would take the latest save for complete.
func TestAWriteWithoutItsReplyCounts(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	s.dial().want(`"OK"`, "SET", "long", strings.Repeat("v", chunk))
	near, far := net.Pipe()
	go s.admit(far, plainAddress)
	if _, err := near.Write([]byte("GET long\r\nSET k v\r\n")); err != nil {
		t.Fatal(err)
	}
	if _, err := near.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	near.Close()
	awaitThat(t, "both writes count", func() bool { return s.countWrites() == 2 })
}
