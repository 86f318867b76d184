package sentinel

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// maxSubscriptions bounds the channels and patterns of one connection. Redis Sentinel has about 40 channels.
const maxSubscriptions = 64

// event is a message of Redis Sentinel.
type event struct{ channel, text string }

// words returns an address as events have it.
func words(addr string) string {
	host, port := split(addr)
	return host + " " + port
}

func masterDown(name, addr string) event {
	return event{"+sdown", "master " + name + " " + words(addr)}
}

// events returns the messages that lead from one state with a master to another one.
func events(name string, from, to *failover.State) (list []event) {
	switched := from.Master.Addr != to.Master.Addr
	if switched {
		old := words(from.Master.Addr)
		list = append(list, masterDown(name, from.Master.Addr), event{"+switch-master", name + " " + old + " " + words(to.Master.Addr)})
	}
	for _, n := range to.Nodes {
		add := func(channel, kind, id, addr string) {
			list = append(list, event{channel, fmt.Sprintf("%s %s %s @ %s %s", kind, id, words(addr), name, words(to.Master.Addr))})
		}
		i := slices.IndexFunc(from.Nodes, func(o failover.Node) bool { return o.Addr == n.Addr })
		if i < 0 {
			add("+sentinel", "sentinel", runID(n.ID), n.Sentinel)
		}
		switch {
		case n.ID == to.Master.ID:
		case i < 0 || switched:
			add("+slave", "slave", n.Addr, n.Addr)
		case n.Up && !from.Nodes[i].Up:
			add("-sdown", "slave", n.Addr, n.Addr)
		case !n.Up && from.Nodes[i].Up:
			add("+sdown", "slave", n.Addr, n.Addr)
		}
	}
	return list
}

// report queues the events since its last call that the client has subscribed to.
func (c *client) report() {
	from := c.reported
	c.reported = c.server.latest()
	if from == nil || from == c.reported || c.subscriptions() == 0 {
		return
	}
	for _, name := range c.server.cfg.Names {
		for _, e := range events(name, from, c.reported) {
			if slices.Contains(c.channels, e.channel) {
				c.reply(asPush(appendList(nil, "message", e.channel, e.text)))
			}
			c.sendMatching(c.patterns, e)
		}
	}
}

// sendMatching queues an event once for each pattern that matches its channel.
func (c *client) sendMatching(patterns []string, e event) {
	for _, p := range patterns {
		if eval.MatchChannel([]byte(p), []byte(e.channel)) {
			c.reply(asPush(appendList(nil, "pmessage", p, e.channel, e.text)))
		}
	}
}

// subscribePatterns implements PSUBSCRIBE, and repeats the +sdown of a recent master. node-redis first asks for the master and then
// subscribes, so it would miss a change in between, and keep the dead master until a command times out.
func (c *client) subscribePatterns(patterns []string) {
	before := len(c.patterns)
	c.subscribe("psubscribe", &c.patterns, patterns)
	if lost := c.server.recentlyLost(); lost != "" {
		for _, name := range c.server.cfg.Names {
			c.sendMatching(c.patterns[before:], masterDown(name, lost))
		}
	}
}

// asPush turns an array into a push.
func asPush(array []byte) []byte {
	array[0] = '>'
	return array
}

func (c *client) subscriptions() int { return len(c.channels) + len(c.patterns) }

func (c *client) subscribe(kind string, list *[]string, names []string) {
	for _, name := range names {
		if !slices.Contains(*list, name) {
			if c.subscriptions() == maxSubscriptions {
				c.fail("ERR a connection to a Sentinel has at most %d subscriptions", maxSubscriptions)
				return
			}
			*list = append(*list, name)
			c.countSubscriber(list, name, 1)
		}
		c.confirm(kind, resp.AppendBulk(nil, name))
	}
}

func (c *client) unsubscribe(kind string, list *[]string, names []string) {
	if len(names) == 0 {
		names = slices.Clone(*list)
	}
	if len(names) == 0 {
		c.confirm(kind, resp.AppendNull(nil))
	}
	for _, name := range names {
		if i := slices.Index(*list, name); i >= 0 {
			*list = slices.Delete(*list, i, i+1)
			c.countSubscriber(list, name, -1)
		}
		c.confirm(kind, resp.AppendBulk(nil, name))
	}
}

// topics counts the subscribers of each channel or pattern that has any.
type topics map[string]int

func (t topics) count(change int, names ...string) {
	for _, name := range names {
		if t[name] += change; t[name] == 0 {
			delete(t, name)
		}
	}
}

// countSubscriber tells the server of a change in one of the client's lists.
func (c *client) countSubscriber(list *[]string, name string, change int) {
	all := c.server.channels
	if list == &c.patterns {
		all = c.server.patterns
	}
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	all.count(change, name)
}

// confirm queues the confirmation of a change of the subscriptions. name is encoded.
func (c *client) confirm(kind string, name []byte) {
	b := append(resp.AppendBulk(resp.AppendArray(nil, 3), kind), name...)
	c.reply(asPush(resp.AppendInt(b, int64(c.subscriptions()))))
}
