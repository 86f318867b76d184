package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

func (c *session) clientID(_ [][]byte, out []byte) []byte { return resp.AppendInt(out, c.id) }

func (c *session) clientGetName(_ [][]byte, out []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.name == "" {
		return resp.AppendNull(out)
	}
	return resp.AppendBulk(out, c.name)
}

func (c *session) clientSetName(args [][]byte, out []byte) []byte {
	if !validName(args[2]) {
		return resp.AppendError(out, errName)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.name = string(args[2])
	return resp.AppendOK(out)
}

func (c *session) clientSetInfo(args [][]byte, out []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	var what *string
	switch {
	case is(args[2], "lib-name"):
		what = &c.libName
	case is(args[2], "lib-ver"):
		what = &c.libVer
	default:
		return resp.AppendError(out, fmt.Sprintf("ERR Unrecognized option '%.128s'", args[2]))
	}
	if !validName(args[3]) {
		return resp.AppendError(out, "ERR "+strings.ToLower(string(args[2]))+
			" cannot contain spaces, newlines or special characters.")
	}
	*what = string(args[3])
	return resp.AppendOK(out)
}

// clientFlag implements CLIENT NO-EVICT and CLIENT NO-TOUCH. They have no effect: no connection is evicted, and a request
// does not tell a tablet its client.
func (c *session) clientFlag(args [][]byte, out []byte) []byte {
	if !is(args[2], "on") && !is(args[2], "off") {
		return resp.AppendError(out, errSyntax)
	}
	return resp.AppendOK(out)
}

// clientCapa implements CLIENT CAPA. It ignores unknown capabilities, as Valkey does. REDIRECT has no effect, because every node
// accepts writes.
func (c *session) clientCapa(args [][]byte, out []byte) []byte {
	if slices.ContainsFunc(args[2:], func(a []byte) bool { return is(a, "redirect") }) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.capabilities = "r"
	}
	return resp.AppendOK(out)
}

func (c *session) clientReply(args [][]byte, out []byte) []byte {
	switch {
	case is(args[2], "on"):
		c.silent, c.skip = false, 0
		return resp.AppendOK(out)
	case is(args[2], "off"):
		c.silent = true
		return out
	case is(args[2], "skip"):
		if !c.silent {
			c.skip = 2
		}
		return out
	}
	return resp.AppendError(out, errSyntax)
}

func (c *session) clientInfo(_ [][]byte, out []byte) []byte {
	return resp.AppendVerbatim(out, c.describe(c.srv.cfg.Now())+"\n")
}

// describe returns the session's line in CLIENT LIST. Any goroutine may call it.
func (c *session) describe(now time.Time) string {
	c.mu.Lock()
	name, libName, libVer, capabilities := c.name, c.libName, c.libVer, c.capabilities
	c.mu.Unlock()
	last := "NULL"
	if e := c.last.Load(); e != nil {
		last = e.name
	}
	flags, queued := "", c.queued.Load()
	switch {
	case c.monitoring.Load():
		flags = "O"
	case c.blocked.Load() != nil:
		flags = "b"
	case queued >= 0:
		flags = "x"
	}
	if l := c.level.Load(); l != nil && l.Kind != request.Leader {
		flags += "r"
	}
	counts := &c.subscriptions.counts
	if c.isSubscriber() {
		flags += "P"
	}
	caches, redirect := c.describeCaching()
	flags += caches
	c.outbox.mu.Lock()
	waiting, bytes := len(c.outbox.queue), c.outbox.bytes
	c.outbox.mu.Unlock()
	idle := now.Sub(time.Unix(0, c.active.Load()))
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=-1 name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d "+
		"qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=%d omem=%d tot-mem=0 events=r cmd=%s user=%s "+
		"redir=%d resp=%d lib-name=%s lib-ver=%s tot-net-in=%d tot-net-out=%d tot-cmds=%d capa=%s",
		c.id, c.addr, c.laddr, name, int64(max(0, now.Sub(c.since)).Seconds()), int64(max(0, idle).Seconds()), cmp.Or(flags, "N"), c.database.Load(),
		counts[pubsub.Channel].Load(), counts[pubsub.Pattern].Load(), counts[pubsub.Shard].Load(), queued, waiting, bytes, last,
		c.rights.name(), redirect, c.resp.Load(), libName, libVer, c.in.Load(), c.out.Load(), c.commands.Load(), capabilities)
}

// names returns the fields by which a report groups the session. c.mu is held.
func (c *session) names() admin.Connection {
	return admin.Connection{Addr: c.addr, User: c.rights.name(), Name: c.name, Library: strings.TrimSpace(c.libName + " " + c.libVer)}
}

// connections describes all sessions for a report.
func (s *Server) connections() []admin.Connection {
	sessions, now := s.all(), s.cfg.Now()
	list, covered := make([]admin.Connection, len(sessions)), s.reports.Loads.Covered(now)
	for i, c := range sessions {
		c.mu.Lock()
		d := c.names()
		d.Load = c.counts().Since(c.periods[0]).Over(covered)
		c.mu.Unlock()
		d.ID, d.Database, d.Blocked = c.id, int(c.database.Load()), c.blocked.Load() != nil
		d.AgeSec, d.IdleSec = int64(max(0, now.Sub(c.since)).Seconds()), int64(max(0, now.Sub(time.Unix(0, c.active.Load()))).Seconds())
		d.Commands, d.BytesIn, d.BytesOut = c.commands.Load(), c.in.Load(), c.out.Load()
		if e := c.last.Load(); e != nil {
			d.LastCommand = e.name
		}
		list[i] = d
	}
	return list
}

// clientList implements CLIENT LIST, with filters that must all match.
func (c *session) clientList(args [][]byte, out []byte) []byte {
	f := clientFilter{srv: c.srv, asking: c, badID: "ERR Invalid client ID"}
	if problem := f.parse(args[2:]); problem != "" {
		return resp.AppendError(out, problem)
	}
	var text strings.Builder
	now := c.srv.cfg.Now()
	for _, o := range f.find(now) {
		text.WriteString(o.describe(now))
		text.WriteByte('\n')
	}
	for _, line := range c.otherClients() {
		if f.passes(line) {
			text.WriteString(line)
		}
	}
	return resp.AppendVerbatim(out, text.String())
}

// clientKill implements CLIENT KILL addr, and CLIENT KILL with filters, which must all match.
func (c *session) clientKill(args [][]byte, out []byte) []byte {
	if len(args) == 3 {
		for _, o := range c.srv.all() {
			if o.addr == string(args[2]) {
				c.end(o)
				return resp.AppendOK(out)
			}
		}
		if c.listsOthers() && c.srv.askForClients(killQuestion, [][]byte{[]byte("ADDR"), args[2]}) > 0 {
			return resp.AppendOK(out)
		}
		return resp.AppendError(out, "ERR No such client")
	}
	f := clientFilter{srv: c.srv, asking: c, skipMe: true, badID: "ERR client-id should be greater than 0"}
	if problem := f.parse(args[2:]); problem != "" {
		return resp.AppendError(out, problem)
	}
	var elsewhere int64
	found := f.find(c.srv.cfg.Now())
	if f.reachesOthers(len(found)) {
		elsewhere = c.srv.askForClients(killQuestion, args[2:])
	}
	for _, o := range found {
		c.end(o)
	}
	return resp.AppendInt(out, int64(len(found))+elsewhere)
}

// end closes another session immediately, and the current one after its reply.
func (c *session) end(o *session) {
	if o == c {
		c.quit = true
		return
	}
	o.kill()
}
