package server

import (
	"bytes"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/front/auth"
)

// from is a connection with a chosen remote address.
type from struct {
	net.Conn
	addr string
}

func (f from) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(f.addr), 1234))
}

// dialFrom connects with a chosen remote address.
func (s *testServer) dialFrom(t *testing.T, addr string) *client {
	t.Helper()
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	s.admit(from{far, addr}, plainAddress)
	return newClient(t, near)
}

// logText collects log messages of several goroutines.
type logText struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logText) count(line string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), line)
}

// Guessing passwords is slow, and neither blocks other clients nor fills the log.
func TestWrongPasswordsAreDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logText
		cfg := Config{Password: "right", AuthTimeout: time.Hour, Log: slog.New(slog.NewTextHandler(&log, nil))}
		s := newPipedServer(t, cfg, newFakeNode(t, 16))
		attacker := s.dialFrom(t, "2001:db8::1")
		const wrong = "(error) WRONGPASS invalid username-password pair or user is disabled."
		begun := time.Now()
		for _, letter := range "abcdefghij" {
			attacker.want(wrong, "AUTH", "guess"+string(letter))
			attacker.want(wrong, "HELLO", "3", "AUTH", "default", string(letter))
		}
		if took := time.Since(begun); took < 20*time.Second {
			t.Errorf("20 guesses took %v", took)
		}
		begun = time.Now()
		s.dialFrom(t, "2001:db8:0:1::1").want(`"OK"`, "AUTH", "right")
		if took := time.Since(begun); took != 0 {
			t.Errorf("a client elsewhere waited %v", took)
		}
		s.dialFrom(t, "2001:db8::2").want(`"OK"`, "AUTH", "right")
		if took := time.Since(begun); took != auth.LastDelay {
			t.Errorf("a client with the right password behind the attacker's address waited %v", took)
		}
		if n := log.count("wrong passwords"); n != 1 {
			t.Errorf("%d log lines in %v", n, time.Since(begun))
		}
		time.Sleep(auth.ThrottleMemory)
		begun = time.Now()
		attacker.want(wrong, "AUTH", "guess")
		if took := time.Since(begun); took != 0 {
			t.Errorf("a wrong password waited %v after a minute of silence", took)
		}
		if n := log.count("wrong passwords"); n != 2 || log.count("count=20") != 1 {
			t.Errorf("%d log lines after a minute: %s", n, log.text.String())
		}
	})
}

// A program with an old password does not lock out the programs that share its address, and gets in as soon as its password is valid.
func TestAnOldPasswordDelaysNoNeighbour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{AuthTimeout: time.Hour}, newFakeNode(t, 1))
		admin, outdated := s.dialFrom(t, "10.0.0.1"), s.dialFrom(t, "10.0.0.1")
		admin.set("shop", "on >new")
		admin.set("mail", "on >other")
		for range 7 {
			outdated.wantPrefix("(error) WRONGPASS", "AUTH", "shop", "old")
		}
		login := func(user, password string, most time.Duration) {
			t.Helper()
			begun := time.Now()
			s.dialFrom(t, "10.0.0.1").want(`"OK"`, "AUTH", user, password)
			if took := time.Since(begun); took > most {
				t.Errorf("%s with the password %q waited %v", user, password, took)
			}
		}
		login("mail", "other", 0)
		login("shop", "new", 50*time.Millisecond)
		admin.set("shop", ">old")
		login("shop", "old", 50*time.Millisecond)
	})
}

// Unauthenticated connections do not use up the connections of clients that have the password.
func TestPlacesForClientsWithThePassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{Password: "x", MaxClients: 40, AuthTimeout: time.Hour}, newFakeNode(t, 16))
		var silent []*client
		for range 100 {
			silent = append(silent, s.patient())
		}
		synctest.Wait()
		if m := s.Metrics(); m.Unauthenticated != 20 || m.Connections != 20 || m.Dropped["no_password"] != 80 {
			t.Errorf("%d of %d connections have no password, %d were closed", m.Unauthenticated, m.Connections, m.Dropped["no_password"])
		}
		silent[0].closed()
		var in []*client
		for range 40 {
			c := s.patient()
			c.want(`"OK"`, "AUTH", "x")
			in = append(in, c)
		}
		beyond := s.patient()
		beyond.want(`"OK"`, "AUTH", "x")
		beyond.want("(error) ERR max number of clients reached", "PING")
		beyond.closed()
		for _, c := range in {
			c.want(`"PONG"`, "PING")
		}
		in[0].want(`"RESET"`, "RESET")
		s.patient().want(`"OK"`, "AUTH", "x") // replaces the connection that lost its authentication by RESET
		in[0].closed()
	})
}
