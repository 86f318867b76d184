package sentinel

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/redis/resp"
)

// view is a state with a master, under one of the master's names.
type view struct {
	*failover.State
	name string
	self ident.NodeID
	down downTimes
}

// view waits for a master. Without one it returns false, and the connection ends.
func (c *client) view(name string) (view, bool) {
	state, down := c.server.await()
	c.quit = state == nil
	return view{state, name, c.server.cfg.Self, down}, state != nil
}

// about returns the handler of a question whose argument is a name of the master.
func about(appendReply func([]byte, view) []byte) func(*client, []string) {
	return func(c *client, args []string) {
		if names := c.server.cfg.Names; !slices.Contains(names, args[0]) {
			c.fail("ERR No such master with that name (--sentinel-name is %s)", strings.Join(names, ","))
		} else if v, ok := c.view(args[0]); ok {
			c.reply(appendReply(nil, v))
		}
	}
}

func (c *client) masterAddr(args []string) {
	switch {
	case slices.Contains(c.server.cfg.Names, args[0]):
		switch v, ok := c.view(args[0]); {
		case !ok:
		case c.race.sendsAway(v, time.Now()):
			c.fail("ERR this Sentinel runs on the new master, and would die with it: ask all Sentinels again")
		default:
			time.Sleep(c.race.delay(v))
			host, port := split(v.Master.Addr)
			c.reply(appendList(nil, host, port))
		}
	case c.protocol == 2:
		c.reply(resp.AppendNullArray(nil))
	default:
		c.reply(resp.AppendNull(nil))
	}
}

func (c *client) sentinels(args []string) {
	c.race.noteDiscovery()
	about(appendSentinels)(c, args)
}

func (c *client) masters([]string) {
	v, ok := c.view("")
	if !ok {
		return
	}
	b := resp.AppendArray(nil, len(c.server.cfg.Names))
	for _, v.name = range c.server.cfg.Names {
		b = appendMaster(b, v)
	}
	c.reply(b)
}

func (c *client) role([]string) {
	c.reply(appendList(resp.AppendBulk(resp.AppendArray(nil, 2), "sentinel"), c.server.cfg.Names...))
}

func appendMaster(b []byte, v view) []byte {
	others := strconv.Itoa(len(v.Nodes) - 1)
	return v.appendNode(b, v.name, v.Master.Addr, "master", v.Master,
		"info-refresh", "0", "role-reported", "master", "role-reported-time", "0", "config-epoch", strconv.FormatUint(v.Epoch, 10),
		"num-slaves", others, "num-other-sentinels", others, "quorum", strconv.Itoa(len(v.Nodes)/2+1),
		"failover-timeout", strconv.FormatInt(masterWait.Milliseconds(), 10), "parallel-syncs", "1")
}

func appendReplicas(b []byte, v view) []byte {
	host, port := split(v.Master.Addr)
	b = resp.AppendArray(b, len(v.Nodes)-1)
	for _, n := range v.Nodes {
		if n.ID != v.Master.ID {
			link := map[bool]string{true: "ok", false: "err"}[n.Up]
			b = v.appendNode(b, n.Addr, n.Addr, "slave", n,
				"info-refresh", "0", "role-reported", "slave", "role-reported-time", "0",
				"master-link-down-time", v.downFor(n), "master-link-status", link, "master-host", host, "master-port", port,
				"slave-priority", "100", "slave-repl-offset", "0", "replica-announced", "1")
		}
	}
	return b
}

func appendSentinels(b []byte, v view) []byte {
	b = resp.AppendArray(b, len(v.Nodes)-1)
	for _, n := range v.Nodes {
		if n.ID != v.self {
			b = v.appendNode(b, runID(n.ID), n.Sentinel, "sentinel", n,
				"last-hello-message", v.downFor(n), "voted-leader", "?", "voted-leader-epoch", "0")
		}
	}
	return b
}

// appendQuorum appends the reply to SENTINEL CKQUORUM. Only a node that can serve answers, and it needs no other Sentinel.
func appendQuorum(b []byte, v view) []byte {
	up := 0
	for _, n := range v.Nodes {
		if n.Up {
			up++
		}
	}
	return resp.AppendSimple(b, fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", up))
}

// isDown implements SENTINEL IS-MASTER-DOWN-BY-ADDR host port epoch runid. It never votes, so it names no leader.
func (c *client) isDown(args []string) {
	v, ok := c.view("")
	if !ok {
		return
	}
	down := int64(0)
	if slices.ContainsFunc(v.Nodes, func(n failover.Node) bool { return !n.Up && n.Addr == net.JoinHostPort(args[0], args[1]) }) {
		down = 1
	}
	c.reply(resp.AppendInt(resp.AppendBulk(resp.AppendInt(resp.AppendArray(nil, 3), down), "*"), 0))
}

// downFor returns for how many milliseconds a node has been down; "0" if it is up.
func (v view) downFor(n failover.Node) string {
	if n.Up {
		return "0"
	}
	return strconv.FormatInt(time.Since(v.down[n.ID]).Milliseconds(), 10)
}

// appendNode appends the fields that masters, replicas and Sentinels have in common, and further pairs. Some clients know a dead node
// by its flags, others by the field s-down-time. Connections take the place of pings, so a node that is up has just answered.
func (v view) appendNode(b []byte, name, addr, flags string, n failover.Node, more ...string) []byte {
	silent := v.downFor(n)
	if !n.Up {
		flags, more = "s_down,"+flags+",disconnected", append(more, "s-down-time", silent)
	}
	host, port := split(addr)
	fields := append([]string{
		"name", name, "ip", host, "port", port, "runid", runID(n.ID), "flags", flags, "link-pending-commands", "0", "link-refcount", "1",
		"last-ping-sent", silent, "last-ok-ping-reply", silent, "last-ping-reply", silent,
		"down-after-milliseconds", strconv.FormatInt(failover.CutOffAfter.Milliseconds(), 10),
	}, more...)
	return appendStrings(resp.AppendMap(b, len(fields)/2), fields...)
}

// runID returns a node's identifier with the 40 digits of Redis.
func runID(id ident.NodeID) string {
	s := id.String()
	return s + strings.Repeat("0", 40-len(s))
}

// split splits an address that a node has advertised. Both results are empty if the address is malformed.
func split(addr string) (host, port string) {
	host, port, _ = net.SplitHostPort(addr)
	return host, port
}
