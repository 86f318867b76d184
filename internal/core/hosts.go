package core

import (
	"github.com/quorddb/quord/internal/redis/request"
)

// host is the node as the packages in serving/ see it. It implements their interfaces named Host.
type host struct{ core *Core }

func (h host) Peek(t uint32, commands []request.Command) ([]byte, request.Outcome) {
	g := h.core.tablet(t).group
	if g == nil || !g.Leading() {
		return nil, request.NotLeader
	}
	return g.Peek(h.core.now.Mono, commands)
}
