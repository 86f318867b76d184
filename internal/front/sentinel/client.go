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

const errSyntax = "ERR syntax error"

// client is one connection. Other goroutines use only socket, greeted and element, under Server.mu.
type client struct {
	server  *Server
	socket  net.Conn
	greeted bool          // socket is final, and no handshake is under way
	element *list.Element // of Server.clients
	id      int64
	since   time.Time

	protocol           int64 // 2 or 3
	name               string
	libName, libVer    string
	tracking           tracking
	silent             bool // after CLIENT REPLY OFF
	skip               int  // 2 after CLIENT REPLY SKIP, 1 during the next command
	race               race
	channels, patterns []string
	reported           *failover.State // the state up to which events were sent; nil if there was no master yet
	out                []byte
	quit               bool // close after writing out
}

// serve answers the client until the connection ends.
func (c *client) serve() {
	input := resp.NewReader(c, limits)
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
			c.server.counted.commands.Add(1)
			c.skip = max(c.skip-1, 0)
		}
		if ok && !c.quit && len(c.out) < flushAt {
			continue
		}
		if c.flush() != nil || !ok && !c.quit && c.read(input) != nil {
			return
		}
	}
}

// Read implements io.Reader, and counts the bytes.
func (c *client) Read(b []byte) (int, error) {
	n, err := c.socket.Read(b)
	c.server.counted.in.Add(uint64(n))
	return n, err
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
	n, err := c.socket.Write(c.out)
	c.server.counted.out.Add(uint64(n))
	c.out = nil
	return err
}

// reply queues one reply of RESP3 in the protocol of the client.
func (c *client) reply(b []byte) {
	if b[0] == '-' {
		c.server.counted.errors.Add(1)
	}
	switch {
	case (c.silent || c.skip > 0) && b[0] != '>':
	case c.protocol == 3:
		c.out = append(c.out, b...)
	default:
		c.out, _ = resp.Downgrade(c.out, b) // cannot fail: this package has built the reply
	}
}

func (c *client) fail(format string, args ...any) {
	c.reply(resp.AppendError(nil, fmt.Sprintf(format, args...)))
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
	b := appendStrings(resp.AppendMap(nil, 6), "server", "redis", "version", c.server.cfg.RedisVersion(), "proto")
	b = resp.AppendInt(appendStrings(resp.AppendInt(b, protocol), "id"), c.id)
	c.reply(resp.AppendArray(appendStrings(b, "mode", "sentinel", "modules"), 0))
}

func (c *client) setInfo(args []string) {
	switch strings.ToLower(args[0]) {
	case "lib-name":
		c.libName, c.race = args[1], race{goRedis: strings.HasPrefix(args[1], "go-redis")}
	case "lib-ver":
		c.libVer = args[1]
	}
	c.reply(resp.AppendOK(nil))
}

func (c *client) setName(args []string) {
	c.name = args[0]
	c.reply(resp.AppendOK(nil))
}

// setReplies implements CLIENT REPLY ON|OFF|SKIP.
func (c *client) setReplies(args []string) {
	switch strings.ToLower(args[0]) {
	case "on":
		c.silent, c.skip = false, 0
		c.reply(resp.AppendOK(nil))
	case "off":
		c.silent = true
	case "skip":
		c.skip = 2
	default:
		c.fail(errSyntax)
	}
}

// describe implements CLIENT INFO, and CLIENT LIST. That lists no other client, because anybody may ask.
func (c *client) describe([]string) {
	word := func(s string) string { return strings.Join(strings.Fields(s), "_") }
	c.reply(resp.AppendVerbatim(nil, fmt.Sprintf(
		"id=%d addr=%s laddr=%s fd=-1 name=%s age=%d idle=0 flags=N db=0 sub=%d psub=%d ssub=0 multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 "+
			"multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd=client|info user=default redir=%d resp=%d lib-name=%s lib-ver=%s\n",
		c.id, c.socket.RemoteAddr(), c.socket.LocalAddr(), word(c.name), int(time.Since(c.since).Seconds()), len(c.channels), len(c.patterns),
		c.tracking.redirect(), c.protocol, word(c.libName), word(c.libVer))))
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
