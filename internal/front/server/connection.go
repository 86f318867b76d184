package server

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errSyntax     = "ERR syntax error"
	errNotInteger = "ERR value is not an integer or out of range"
	errWrongPass  = "WRONGPASS invalid username-password pair or user is disabled."
)

// is reports whether b equals word, ignoring case.
func is(b []byte, word string) bool { return len(b) == len(word) && strings.EqualFold(string(b), word) }

func (c *session) ping(args [][]byte, out []byte) []byte {
	switch len(args) {
	case 1, 2:
		if c.subscriptions.total > 0 && c.proto == 2 { // the client expects messages, not replies
			return resp.AppendBulk(resp.AppendBulk(resp.AppendArray(out, 2), "pong"), bytes.Join(args[1:], nil))
		}
	}
	switch len(args) {
	case 1:
		return resp.AppendSimple(out, "PONG")
	case 2:
		return resp.AppendBulk(out, args[1])
	}
	return resp.AppendError(out, "ERR wrong number of arguments for 'ping' command")
}

func (c *session) echo(args [][]byte, out []byte) []byte { return resp.AppendBulk(out, args[1]) }

func (c *session) quitNow(_ [][]byte, out []byte) []byte {
	c.quit = true
	return resp.AppendOK(out)
}

func (c *session) reset(_ [][]byte, out []byte) []byte {
	c.silent = false // CLIENT REPLY SKIP still holds for this command, as in Redis
	c.database.Store(0)
	c.level.Store(nil)
	c.pipeline.Attempt, c.mark = 0, 0
	c.srv.monitors.set(c, false)
	c.unsubscribeAll()
	c.stopCaching()
	c.endTransaction()
	c.setProto(2)
	c.setAuthenticated(c.rights.begin(c))
	c.mu.Lock()
	c.name = ""
	c.mu.Unlock()
	return resp.AppendSimple(out, "RESET")
}

// setProto changes the version of the protocol, beginning with the reply to the current command. Earlier messages are
// sent in the old one.
func (c *session) setProto(v uint8) {
	c.beginWriting()
	c.proto = v
	c.resp.Store(int64(v))
}

// setAuthenticated changes the session's state and, with it, its limits and deadline.
func (c *session) setAuthenticated(yes bool) {
	if yes == c.authenticated {
		return
	}
	c.authenticated = yes
	c.srv.markAuthenticated(c, yes)
	c.rd.SetLimits(c.srv.cfg.limits(yes))
	var until time.Time
	if !yes {
		until = time.Now().Add(c.srv.cfg.AuthTimeout)
	}
	c.readDeadline = time.Time{}
	c.setReadDeadline(until)
}

// login checks a password. After wrong passwords it waits first, even if this one is right; see auth.Throttle. It returns the
// text of an error, or "".
func (c *session) login(user, password, command []byte) (problem string) {
	attempt := c.srv.users.Attempt(c.from, string(user), string(password))
	if d := c.srv.loginThrottle.Delay(attempt, time.Now()); d > 0 && !c.sleep(d) {
		c.quit = true
		return errWrongPass
	}
	if !c.rights.login(user, password, command) {
		c.srv.counted.authFailed.Add(1)
		if n := c.srv.loginThrottle.Wrong(attempt, time.Now()); n > 0 {
			c.srv.cfg.Log.Warn("wrong passwords from a client", "client", c.addr, "count", n)
		}
		return errWrongPass
	}
	c.setAuthenticated(true)
	return c.placeAfterLogin()
}

func (c *session) auth(args [][]byte, out []byte) []byte {
	user, password := []byte("default"), args[1]
	switch {
	case len(args) > 3:
		return resp.AppendError(out, errSyntax)
	case len(args) == 3:
		user, password = args[1], args[2]
	case c.srv.users.NoPassword() && c.rights.unnamed:
		return resp.AppendError(out, errUnnamed)
	case c.srv.users.NoPassword() && !c.rights.rescued:
		return resp.AppendError(out, "ERR AUTH <password> called without any password configured for the default user. "+
			"Are you sure your configuration is correct?")
	}
	if problem := c.login(user, password, args[0]); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendOK(out)
}

// hello implements HELLO [version [AUTH user password] [SETNAME name]]. On an error, nothing changes.
func (c *session) hello(args [][]byte, out []byte) []byte {
	proto := c.proto
	if len(args) > 1 {
		v, isInt := resp.ParseInt(args[1])
		if !isInt {
			return resp.AppendError(out, "ERR Protocol version is not an integer or out of range")
		}
		if v != 2 && v != 3 {
			return resp.AppendError(out, "NOPROTO unsupported protocol version")
		}
		proto = uint8(v)
	}
	var user, password, name []byte
	for rest := args[min(2, len(args)):]; len(rest) > 0; {
		switch {
		case is(rest[0], "auth") && len(rest) >= 3:
			user, password, rest = rest[1], rest[2], rest[3:]
		case is(rest[0], "setname") && len(rest) >= 2:
			name, rest = rest[1], rest[2:]
			if !validName(name) {
				return resp.AppendError(out, errName)
			}
		default:
			return resp.AppendError(out, fmt.Sprintf("ERR Syntax error in HELLO option '%.128s'", rest[0]))
		}
	}
	if user != nil {
		if problem := c.login(user, password, args[0]); problem != "" {
			return resp.AppendError(out, problem)
		}
	}
	if !c.authenticated {
		return resp.AppendError(out, "NOAUTH HELLO must be called with the client already authenticated, otherwise the "+
			"HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol "+
			"version at the same time")
	}
	if name != nil {
		c.mu.Lock()
		c.name = string(name)
		c.mu.Unlock()
	}
	c.setProto(proto)
	out = resp.AppendMap(out, 7)
	out = appendPair(out, "server", "redis")
	out = appendPair(out, "version", c.srv.RedisVersion())
	out = resp.AppendInt(resp.AppendBulk(out, "proto"), int64(proto))
	out = resp.AppendInt(resp.AppendBulk(out, "id"), c.id)
	out = appendPair(out, "mode", mode(c.clusterAware))
	out = appendPair(out, "role", helloRole(c))
	return moduleList(c, nil, resp.AppendBulk(out, "modules"))
}

func appendPair(out []byte, key, value string) []byte {
	return resp.AppendBulk(resp.AppendBulk(out, key), value)
}

func (c *session) time(_ [][]byte, out []byte) []byte {
	now := c.srv.cfg.Now().UnixMicro()
	out = resp.AppendArray(out, 2)
	out = resp.AppendBulk(out, fmt.Sprint(now/1e6))
	return resp.AppendBulk(out, fmt.Sprint(now%1e6))
}

func (c *session) clusterKeySlot(args [][]byte, out []byte) []byte {
	return resp.AppendInt(out, int64(slot.Of(args[2])))
}

const errName = "ERR Client names cannot contain spaces, newlines or special characters."

// maxName is the maximum length of a client name in bytes.
const maxName = 1024

func validName(name []byte) bool {
	return len(name) <= maxName && bytes.IndexFunc(name, func(r rune) bool { return r < '!' || r > '~' }) < 0
}
