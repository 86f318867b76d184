package node

import (
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/redis/acl"
)

// maxUsersInMetrics bounds the values of the label user.
const maxUsersInMetrics = 100

func (n *Node) userMetrics(e httpd.Emitter) {
	s := n.server.Load()
	if s == nil {
		return
	}
	for _, u := range usersInMetrics(s.Users(), n.cfg.MetricsAuth || s.IsOpen()) {
		name := strconv.QuoteToASCII(u.Name) // a label has to be UTF-8
		user := []string{"user", name[1 : len(name)-1]}
		e.Gauge("quord_user_clients", "Connections of a user. At most 100 users appear, first those with a limit. The others need --metrics-auth if the node has a password.", float64(u.Connections), user...)
		e.Gauge("quord_user_clients_limit", "Limit of quord_user_clients; 0 means none.", float64(u.Limits.Clients), user...)
		e.Counter("quord_user_commands_total", "Commands of a user.", float64(u.Total.Commands), user...)
		e.Counter("quord_user_bytes_total", "Bytes from and to the clients of a user.", float64(u.Total.Bytes), user...)
		e.Counter("quord_user_work_seconds_total", "Work of a user's clients, an estimate of its processor time.", u.Total.Cost().Seconds(), user...)
		e.Gauge("quord_user_work_limit", "Limit of the rate of quord_user_work_seconds_total; 0 means none.", (time.Duration(u.Limits.Work) * time.Microsecond).Seconds(), user...)
		e.Counter("quord_user_held_seconds_total", "Time for which the limit of work has held back the connections of a user.", u.Total.Held.Seconds(), user...)
		e.Counter("quord_user_refused_total", "Commands of a user that were refused because of its limit of work.", float64(u.Total.Refused), user...)
	}
}

// usersInMetrics returns the users with a limit, and then the others that have sent commands. A name is half of a login, so the others
// appear only if the reader could learn their names anyway.
func usersInMetrics(all []report.User, withOthers bool) []report.User {
	var limited, others []report.User
	for _, u := range all {
		switch {
		case u.Limits != (acl.Limits{}):
			limited = append(limited, u)
		case withOthers && u.Total.Commands > 0:
			others = append(others, u)
		}
	}
	shown := slices.Concat(limited, others)
	return shown[:min(len(shown), maxUsersInMetrics)]
}
