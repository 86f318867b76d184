package server

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// maxShown is the number of bytes of an argument that MONITOR shows.
	maxShown = 64 << 10
	// maxLine is the length of a line in bytes from which on MONITOR shows no further arguments.
	maxLine = 256 << 10
)

// monitors are the sessions that have sent MONITOR.
type monitors struct {
	any atomic.Bool // whether there are any, so that commands need no lock without them

	mu       sync.Mutex
	sessions map[*session]struct{} // guarded by mu
}

// set adds or removes a session.
func (m *monitors) set(c *session, on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if on {
		m.sessions[c] = struct{}{}
	} else {
		delete(m.sessions, c)
	}
	c.monitoring.Store(on)
	m.any.Store(len(m.sessions) > 0)
}

// monitor implements MONITOR: the client receives a line for each command of this node's clients, until it sends RESET
// or closes its connection.
func (c *session) monitor(_ [][]byte, out []byte) []byte {
	c.beginWriting()
	c.srv.monitors.set(c, true)
	c.rights.checkFeeds()
	return resp.AppendOK(out)
}

// show sends a command to the monitors, in the format of Redis. Commands that may contain passwords, and those of
// operators, are not shown.
func (c *session) show(spec *eval.Spec, args [][]byte) {
	if spec.Flags&(eval.Admin|eval.NoAuth) != 0 {
		return
	}
	now := c.srv.cfg.Now().UnixMicro()
	line := fmt.Appendf(nil, "+%d.%06d [%d %s]", now/1e6, now%1e6, c.database.Load(), c.addr)
	for i, a := range args {
		if len(line) >= maxLine {
			line = fmt.Appendf(line, " ... (%d more arguments)", len(args)-i)
			break
		}
		line = appendQuoted(append(line, ' '), a[:min(len(a), maxShown)])
		if len(a) > maxShown {
			line = fmt.Appendf(line, "... (%d more bytes)", len(a)-maxShown)
		}
	}
	message := newMessage(append(line, "\r\n"...))
	m := &c.srv.monitors
	m.mu.Lock()
	defer m.mu.Unlock()
	for o := range m.sessions {
		o.push(message)
	}
}

// appendQuoted appends b in quotes, with the escapes that redis-cli understands.
func appendQuoted(dst, b []byte) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for _, x := range b {
		switch {
		case x == '"' || x == '\\':
			dst = append(dst, '\\', x)
		case x >= ' ' && x <= '~':
			dst = append(dst, x)
		case x >= '\a' && x <= '\r' && x != '\v' && x != '\f':
			dst = append(dst, '\\', "abtn..r"[x-'\a'])
		default:
			dst = append(dst, '\\', 'x', hex[x>>4], hex[x&15])
		}
	}
	return append(dst, '"')
}
