package sim

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// A client whose BLPOP or BZPOPMIN finds nothing does the same as a session (package server): it asks the leader to tell it when
// there is data, and then sends the command again.

// noData is the reply to a command that has to wait for data.
const noData = "*-1\r\n"

// longestWait is the time after which a client gives up.
const longestWait = 2 * time.Second

// unserved reports whether the command has to wait for data.
func (o *op) unserved() bool {
	return (o.verb == blpop || o.verb == bzpopmin) && o.known && o.reply == noData
}

// awaitData waits until the leader says that there is data for the client's unserved command, and sends the command again. After
// longestWait the client goes on without.
func (c *client) awaitData() {
	l, x := c.l, c.unserved
	c.unserved = pendingOp{}
	cmd := Command(x.o.command(x.k.name)...)
	var condition []string
	for _, word := range cmd.Spec.Blocking.Condition(cmd.Args, longestWait, 0) {
		condition = append(condition, string(word))
	}
	over := false
	end := func(q *Call) {
		if over {
			return
		}
		over = true
		noneCame := q == nil || q.gone || q.OK() && q.Reply() == ":0\r\n"
		if noneCame || !l.open || c.at.proc == nil {
			c.next()
			return
		}
		if q.OK() { // after a failure the client tries, too
			l.woken++
		}
		c.askAll([]pendingOp{x}, c.pause)
	}
	c.at.ask(request.Level{}, end, [][]string{condition})
	l.w.after(longestWait+sec, func() { end(nil) })
}
