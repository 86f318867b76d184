package server

import (
	"context"
	"net"
	"time"

	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

// MayReadMetrics reports whether a password is that of a user who may run INFO. Wrong passwords delay the next ones from the same
// address, as those of AUTH do.
func (s *Server) MayReadMetrics(ctx context.Context, user, password string, client net.Addr) bool {
	from := auth.PrefixOf(client)
	select {
	case <-time.After(s.loginThrottle.Delay(from, time.Now())):
	case <-ctx.Done():
		return false
	}
	account := s.users.Login(s.stopping, []byte(user), []byte(password), from, ctx.Done())
	if account == nil {
		s.counted.authFailed.Add(1)
		if s.cfg.Audit != nil {
			s.cfg.Audit.NoteRefusal(audit.Event{Kind: audit.Login, User: audit.Text([]byte(user)), Address: addrOf(client), Command: "/metrics", Outcome: "WRONGPASS"})
		}
		if n := s.loginThrottle.Wrong(from, time.Now()); n > 0 {
			s.cfg.Log.Warn("wrong passwords for /metrics", "client", addrOf(client), "count", n)
		}
		return false
	}
	info := [][]byte{[]byte("info")}
	return command.Lookup(info[0]).CheckRights(&account.Now().Rights, info).Reason == acl.Allowed
}
