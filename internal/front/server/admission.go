package server

import (
	"net"
	"time"

	"github.com/quorddb/quord/internal/front/auth"
)

// Half of the MaxClients connections are reserved for authenticated clients. If unauthenticated connections use up the
// other half, a new connection replaces the oldest of them. So a client that authenticates immediately can always
// connect, however many connections an attacker opens.

// minUnauthenticated is the minimum number of unauthenticated connections that are allowed, if MaxClients is not lower.
const minUnauthenticated = 16

func (c *Config) maxUnauthenticated() int {
	return min(max(c.MaxClients/2, minUnauthenticated), c.MaxClients)
}

// addSession registers a session for a new connection, as a spare one if the server is full (places.go). If it replaced an
// unauthenticated or a spare session, it returns that one, and the caller closes it after releasing s.mu. s.mu is held.
func (s *Server) addSession(conn net.Conn) (c, evicted, displaced *session) {
	full, oldest := s.isFull() && conn.RemoteAddr() != setupAddr, s.unauthenticated.Front()
	if oldest != nil && (full || !s.users.Open() && s.unauthenticated.Len() >= s.cfg.maxUnauthenticated()) {
		evicted = oldest.Value.(*session)
		s.removeSession(evicted)
	}
	c = newSession(s, conn, s.newID())
	s.sessions[c.id] = c
	if full && evicted == nil {
		displaced = s.addSpare(c)
	} else if !c.authenticated {
		c.unauthElement = s.unauthenticated.PushBack(c)
	}
	return c, evicted, displaced
}

// markAuthenticated records that a session has authenticated, or has lost its authentication by RESET.
func (s *Server) markAuthenticated(c *session, yes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case yes && c.unauthElement != nil:
		s.unauthenticated.Remove(c.unauthElement)
		c.unauthElement = nil
	case !yes && c.unauthElement == nil && s.sessions[c.id] == c && !c.place.spare:
		c.unauthElement = s.unauthenticated.PushBack(c)
	}
}

// removeSession removes an ended session from the lists. s.mu is held.
func (s *Server) removeSession(c *session) {
	delete(s.sessions, c.id)
	s.dropSpare(c)
	if c.unauthElement != nil {
		s.unauthenticated.Remove(c.unauthElement)
		c.unauthElement = nil
	}
}

// evict closes an unauthenticated connection that was replaced by a new one.
func (c *session) evict() {
	s := c.srv
	s.counted.evicted.Add(1)
	c.disconnect()
	s.mu.Lock()
	now := time.Now()
	due := now.Sub(s.evictionLogged) >= auth.LogEvery
	if due {
		s.evictionLogged = now
	}
	s.mu.Unlock()
	if due {
		s.cfg.Log.Warn("closing connections that have not shown the password, to make room for others", "client", c.addr,
			"places", s.cfg.maxUnauthenticated(), "max_clients", s.cfg.MaxClients)
	}
}

// disconnect closes the connection from another goroutine and wakes the session if it sleeps.
func (c *session) disconnect() {
	c.disconnectOnce.Do(func() { close(c.disconnected) })
	c.mu.Lock()
	conn := c.conn
	c.mu.Unlock()
	_ = conn.Close() // the session notices the closed connection
	c.wakeIfBlocked()
}

// sleep waits for d. It returns false if the connection or the server closes first.
func (c *session) sleep(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-c.disconnected:
	case <-c.srv.stopping.Done():
	}
	return false
}
