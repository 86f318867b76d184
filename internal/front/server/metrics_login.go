package server

import (
	"context"
	"net"
	"time"

	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/front/secure"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

// MayReadMetrics reports whether a password is that of a user who may run INFO.
func (s *Server) MayReadMetrics(ctx context.Context, user, password string, client net.Addr, named secure.Named) bool {
	account, info := s.loginOverHTTP(ctx, "/metrics", user, password, client), [][]byte{[]byte("info")}
	if account == nil || s.NeedsPassword(named) && s.users.TakesAnyPassword(account.Name, account.Now()) {
		return false
	}
	return command.Lookup(info[0]).CheckRights(&account.Now().Rights, 0, info).Reason == acl.Allowed
}

// loginOverHTTP returns the account with a name and a password, or nil. Wrong passwords delay the next ones from the same address, as
// those of AUTH do.
func (s *Server) loginOverHTTP(ctx context.Context, page, user, password string, client net.Addr) *users.Account {
	from := auth.PrefixOf(client)
	attempt := s.users.Attempt(from, user, password)
	select {
	case <-time.After(s.loginThrottle.Delay(attempt, time.Now())):
	case <-ctx.Done():
		return nil
	}
	account := s.users.Login(s.stopping, []byte(user), []byte(password), from, ctx.Done())
	if account == nil {
		s.counted.authFailed.Add(1)
		if s.cfg.Audit != nil {
			s.cfg.Audit.NoteRefusal(audit.Event{Kind: audit.Login, User: audit.Text([]byte(user)), Address: addrOf(client), Command: page, Outcome: "WRONGPASS"})
		}
		if n := s.loginThrottle.Wrong(attempt, time.Now()); n > 0 {
			s.cfg.Log.Warn("wrong passwords for "+page, "client", addrOf(client), "count", n)
		}
	}
	return account
}
