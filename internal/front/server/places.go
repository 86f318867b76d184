package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/front/socket"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A connection needs a place among the MaxClients of the node, and one among those of its user. It takes the latter at its login, or
// with its first command if the default user needs no login. Without a place, the connection is a spare one: it may only log in and run
// the commands of operators. Any other command closes it, unless there is a place by then.

const (
	// maxSpares bounds the spare connections. A new one replaces another.
	maxSpares = 16
	// errFull is the error of Redis, which clients recognize by its beginning.
	errFull = "ERR max number of clients reached"
)

// place is the part of a session that counts against the limits of connections. Only the session changes it, under Server.mu.
type place struct {
	user  *users.Account // among whose connections it counts, or nil
	spare bool           // the session is among Server.spares
	rank  rank           // among the spare ones
}

// rank orders the spare connections. The lowest one makes room first.
type rank uint8

const (
	ordinary   rank = iota
	mayOperate      // its user has the right to an administrative command; programs often share such a user
	operates        // it has also sent the command of an operator
)

// isOperators reports whether a command is one of an operator.
func isOperators(spec *eval.Spec) bool {
	return spec.Flags&eval.Admin != 0 || spec.Name == "quord.status" || spec.Name == "quord.ring"
}

// isFull reports whether all places of the node are taken. s.mu is held.
func (s *Server) isFull() bool { return len(s.sessions)-len(s.spares) >= s.cfg.MaxClients }

// addSpare makes a session a spare one. It returns the session that has to make room, or nil: of those with the lowest rank, the
// one that is idle longest. The caller calls its displace after releasing s.mu, which is held.
func (s *Server) addSpare(c *session) (displaced *session) {
	if len(s.spares) == maxSpares {
		displaced = slices.MinFunc(s.spares, func(a, b *session) int {
			return cmp.Or(cmp.Compare(a.place.rank, b.place.rank), cmp.Compare(a.active.Load(), b.active.Load()))
		})
		s.removeSession(displaced)
	}
	c.place.spare, s.spares = true, append(s.spares, c)
	return displaced
}

// dropSpare takes a session off the spare ones. s.mu is held.
func (s *Server) dropSpare(c *session) {
	s.spares = slices.DeleteFunc(s.spares, func(other *session) bool { return other == c })
}

// displace closes a spare connection, unless c is nil. A client that has had no reply yet learns the reason.
func (c *session) displace() {
	if c == nil {
		return
	}
	c.srv.counted.rejected.Add(1)
	c.mu.Lock()
	raw := c.raw
	c.mu.Unlock()
	if raw != nil && c.out.Load() == 0 && c.in.Load() == 0 {
		new(socket.Writer).Write(raw, resp.AppendError(nil, errFull))
	}
	c.disconnect()
}

// takePlace gives a session that has logged in its places, or makes it a spare one and returns the text of an error.
func (c *session) takePlace() (problem string) {
	s, user := c.srv, c.rights.account.Load()
	limit := user.Now().Limits.Clients
	var displaced *session
	defer func() { displaced.displace() }()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case c.place.user == user:
		return ""
	case c.place.spare && s.isFull():
		c.rankByRights()
		return errFull
	case limit > 0 && s.placesOf[user] >= limit:
		if !c.place.spare {
			displaced = s.addSpare(c)
		}
		c.rankByRights()
		return fmt.Sprintf("%s: the user may have %d connections at this node (`quord users limit`)", errFull, limit)
	case c.place.spare:
		s.dropSpare(c)
	}
	c.place = place{user: user}
	s.placesOf[user]++
	return ""
}

// rankByRights gives a spare session the rank that its user allows. Server.mu is held.
func (c *session) rankByRights() {
	if slices.ContainsFunc(c.rights.now().Selectors, c.srv.allowsOperating) {
		c.place.rank = max(c.place.rank, mayOperate)
	} else {
		c.place.rank = ordinary
	}
}

// leavePlace frees the session's place among the connections of its user. Only the session calls it. Server.mu is held.
func (c *session) leavePlace() {
	user, taken := c.place.user, c.srv.placesOf
	if user == nil {
		return
	}
	if c.place.user, taken[user] = nil, taken[user]-1; taken[user] == 0 {
		delete(taken, user)
	}
}

// placeAfterLogin is takePlace for AUTH and HELLO. It refuses a user beyond its own limit, unless that may be an operator.
func (c *session) placeAfterLogin() (problem string) {
	problem = c.takePlace()
	if problem == "" || problem == errFull || c.place.rank >= mayOperate {
		return ""
	}
	c.turnAway()
	return problem
}

// allowsOperating reports whether a selector allows some administrative command.
func (s *Server) allowsOperating(selector acl.Selector) bool {
	for spec, e := range s.table {
		if spec.Flags&(eval.Admin|eval.Internal) == eval.Admin && selector.AllowsSome(e.name) {
			return true
		}
	}
	return false
}

// lacksPlace reports whether a session without a place may not execute a call, and then appends the error to the replies.
func (c *session) lacksPlace(b *batch, k *call) bool {
	spec := k.entry.spec
	if spec.Flags&eval.NoAuth != 0 { // the client may be about to log in as another user
		return false
	}
	problem := c.takePlace()
	switch {
	case problem == "", spec.Name == "info", spec.Name == "select", strings.HasPrefix(k.entry.name, "client|set"):
		return false // programs send these too
	case isOperators(spec):
		c.srv.mu.Lock()
		defer c.srv.mu.Unlock()
		if c.place.rank == mayOperate {
			c.place.rank = operates
		}
		return false
	}
	c.turnAway()
	k.rejected = true
	b.inline = resp.AppendError(b.inline, problem)
	return true
}

// turnAway closes a connection without a place after the reply to its current command.
func (c *session) turnAway() {
	c.srv.counted.rejected.Add(1)
	c.quit = true
}
