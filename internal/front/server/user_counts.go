package server

import (
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/front/users"
)

// A session counts only for itself. Its counts are added to those of its user when somebody asks, and when it ends or changes its user.

// countForUser adds the session's new counts to those of its user. Any goroutine may call it.
func (c *session) countForUser() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.counts()
	c.srv.reports.Totals.Add(c.rights.name(), now.Since(c.counted))
	c.counted = now
}

// become makes an account the session's user. The earlier one keeps what the session has used, and gets its place back.
func (r *rights) become(a *users.Account) {
	if c, before := r.c, r.account.Load(); before != nil && before != a {
		c.payTurn(0, false)
		c.countForUser()
		c.srv.mu.Lock()
		c.leavePlace()
		c.srv.mu.Unlock()
	}
	r.account.Store(a)
}

// Users returns all users with their figures at this node, ordered by name.
func (s *Server) Users() (all []report.User) {
	for _, c := range s.all() {
		c.countForUser()
	}
	for _, a := range s.users.All() {
		u := report.User{Name: a.Name, Limits: a.Now().Limits}
		u.Total, u.Recent = s.reports.Totals.Of(a.Name)
		s.mu.Lock()
		u.Connections = s.placesOf[a]
		s.mu.Unlock()
		all = append(all, u)
	}
	return all
}

// IsOpen reports whether clients need no password.
func (s *Server) IsOpen() bool { return s.users.Open() }
