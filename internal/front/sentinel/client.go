package sentinel

import (
	"container/list"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/redis/resp"
)

// limits bound a command.
var limits = resp.Limits{MaxArgs: 1 + maxSubscriptions, MaxBulk: 1 << 10, MaxCommand: 16 << 10, MaxInline: 16 << 10}

// flushAt is the number of bytes of replies from which a client's further commands wait for a write.
const flushAt = 16 << 10

// client is one connection. Other goroutines use only socket, greeted and element, under Server.mu.
type client struct {
	server  *Server
	socket  net.Conn
	greeted bool          // socket is final, and no handshake is under way
	element *list.Element // of Server.clients
	id      int64

	protocol           int64 // 2 or 3
	name               string
	race               race
	channels, patterns []string
	reported           *failover.State // the state up to which events were sent; nil if there was no master yet
	out                []byte
	quit               bool // close after writing out
}

// serve answers the client until the connection ends.
func (c *client) serve() {
	input := resp.NewReader(c.socket, limits)
	defer input.Release()
	for !c.quit {
		c.report()
		cmd, ok, err := input.Next()
		switch {
		case err != nil:
			c.fail("ERR %v", err)
			c.quit = true
		case ok && cmd.Oversize > 0:
			c.fail("%s", limits.Exceeded(cmd))
		case ok:
			c.server.touch(c)
			c.execute(cmd.Args)
		}
		if ok && !c.quit && len(c.out) < flushAt {
			continue
		}
		if c.flush() != nil || !ok && !c.quit && c.read(input) != nil {
			return
		}
	}
}

// read waits for input, or until Server.Update wakes the client.
func (c *client) read(input *resp.Reader) error {
	err := input.Fill()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return c.socket.SetReadDeadline(time.Time{})
	}
	return err
}

func (c *client) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	_ = c.socket.SetWriteDeadline(time.Now().Add(writeTimeout)) // an error shows in the write
	_, err := c.socket.Write(c.out)
	c.out = nil
	return err
}

// reply queues one reply of RESP3 in the protocol of the client.
func (c *client) reply(b []byte) {
	if c.protocol == 3 {
		c.out = append(c.out, b...)
		return
	}
	c.out, _ = resp.Downgrade(c.out, b) // cannot fail: this package has built the reply
}

func (c *client) fail(format string, args ...any) {
	c.reply(resp.AppendError(nil, fmt.Sprintf(format, args...)))
}

// handler implements a command. It is called with least to most arguments, without the names of the command.
type handler struct {
	least, most int
	run         func(*client, []string)
}

var commands = map[string]handler{
	"ping":  {0, 1, (*client).ping},
	"hello": {0, 6, (*client).hello},
	"auth":  {1, 2, acknowledge},
	"quit":  {0, 0, func(c *client, _ []string) { c.reply(resp.AppendOK(nil)); c.quit = true }},
	"role":  {0, 0, (*client).role},
	"info":  {0, limits.MaxArgs, (*client).info},

	"client|setname": {1, 1, func(c *client, args []string) { c.name = args[0]; c.reply(resp.AppendOK(nil)) }},
	"client|getname": {0, 0, (*client).getName},
	"client|setinfo": {2, 2, (*client).setInfo},
	"client|id":      {0, 0, func(c *client, _ []string) { c.reply(resp.AppendInt(nil, c.id)) }},

	"subscribe":    {1, maxSubscriptions, func(c *client, args []string) { c.subscribe("subscribe", &c.channels, args) }},
	"psubscribe":   {1, maxSubscriptions, (*client).subscribePatterns},
	"unsubscribe":  {0, maxSubscriptions, func(c *client, args []string) { c.unsubscribe("unsubscribe", &c.channels, args) }},
	"punsubscribe": {0, maxSubscriptions, func(c *client, args []string) { c.unsubscribe("punsubscribe", &c.patterns, args) }},

	"sentinel|get-master-addr-by-name": {1, 1, (*client).masterAddr},
	"sentinel|masters":                 {0, 0, (*client).masters},
	"sentinel|master":                  {1, 1, about(appendMaster)},
	"sentinel|replicas":                {1, 1, about(appendReplicas)},
	"sentinel|slaves":                  {1, 1, about(appendReplicas)},
	"sentinel|sentinels":               {1, 1, (*client).sentinels},
	"sentinel|ckquorum":                {1, 1, about(appendQuorum)},
	"sentinel|myid":                    {0, 0, func(c *client, _ []string) { c.reply(resp.AppendBulk(nil, runID(c.server.cfg.Self))) }},
}

func acknowledge(c *client, _ []string) { c.reply(resp.AppendOK(nil)) }

func (c *client) execute(words [][]byte) {
	args := make([]string, len(words))
	for i, w := range words {
		args[i] = string(w)
	}
	name, args := strings.ToLower(args[0]), args[1:]
	group := name == "sentinel" || name == "client"
	if group && len(args) > 0 {
		name, args = name+"|"+strings.ToLower(args[0]), args[1:]
	}
	switch h, known := commands[name]; {
	case known && len(args) >= h.least && len(args) <= h.most:
		h.run(c, args)
	case known || group && len(words) == 1:
		c.fail("ERR wrong number of arguments for '%s' command", name)
	case strings.HasPrefix(name, "sentinel|") && group:
		c.fail("ERR unknown subcommand '%.128s'. This Sentinel only answers questions: the nodes of Quord choose the master themselves", words[1])
	case group:
		c.fail("ERR unknown subcommand '%.128s'", words[1])
	default:
		c.fail("ERR unknown command '%.128s'. This is a Sentinel: SENTINEL GET-MASTER-ADDR-BY-NAME %s tells the address for data",
			words[0], c.server.cfg.Names[0])
	}
}

func (c *client) ping(args []string) {
	switch {
	case c.protocol == 2 && c.subscriptions() > 0: // the client expects messages, not replies
		c.reply(appendList(nil, "pong", strings.Join(args, "")))
	case len(args) == 1:
		c.reply(resp.AppendBulk(nil, args[0]))
	default:
		c.reply(resp.AppendSimple(nil, "PONG"))
	}
}

// hello implements HELLO [version [AUTH user password] [SETNAME name]].
func (c *client) hello(args []string) {
	protocol, name := c.protocol, c.name
	if len(args) > 0 {
		// Text that is no number gives 0.
		if protocol, _ = resp.ParseInt(args[0]); protocol != 2 && protocol != 3 {
			c.fail("NOPROTO unsupported protocol version")
			return
		}
		args = args[1:]
	}
	for len(args) > 0 {
		switch {
		case strings.EqualFold(args[0], "auth") && len(args) >= 3:
			args = args[3:]
		case strings.EqualFold(args[0], "setname") && len(args) >= 2:
			name, args = args[1], args[2:]
		default:
			c.fail("ERR Syntax error in HELLO option '%.128s'", args[0])
			return
		}
	}
	c.protocol, c.name = protocol, name
	b := appendStrings(resp.AppendMap(nil, 6), "server", "redis", "version", resp.RedisVersion, "proto")
	b = resp.AppendInt(appendStrings(resp.AppendInt(b, protocol), "id"), c.id)
	c.reply(resp.AppendArray(appendStrings(b, "mode", "sentinel", "modules"), 0))
}

func (c *client) setInfo(args []string) {
	if strings.EqualFold(args[0], "lib-name") {
		c.race = race{goRedis: strings.HasPrefix(args[1], "go-redis")}
	}
	c.reply(resp.AppendOK(nil))
}

func (c *client) getName([]string) {
	if c.name == "" {
		c.reply(resp.AppendNull(nil))
		return
	}
	c.reply(resp.AppendBulk(nil, c.name))
}

func appendStrings(b []byte, texts ...string) []byte {
	for _, t := range texts {
		b = resp.AppendBulk(b, t)
	}
	return b
}

func appendList(b []byte, texts ...string) []byte {
	return appendStrings(resp.AppendArray(b, len(texts)), texts...)
}
