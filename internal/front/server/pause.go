package server

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/serving/definitions"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// pauseParameter is the name of the pause in the registry. Its value is "UNTIL LENGTH MODE": the end in milliseconds since
// 1970, the length in milliseconds, and "all" or "write". An empty value ends the pause.
const pauseParameter = "client-pause"

// pause is the state after CLIENT PAUSE: the commands of clients wait, at every node of the cluster.
type pause struct {
	value string // in the registry
	end   int64  // in milliseconds since 1970, as in the registry
	until time.Time
	all   bool          // also reads wait
	over  chan struct{} // closed when another pause, or none, takes its place
}

// newPause parses a value from the registry. It returns nil if there is no pause, or if it is over. The length bounds the
// pause on a node whose clock is behind.
func newPause(value string, now time.Time) *pause {
	words := strings.Fields(value)
	if len(words) != 3 {
		return nil
	}
	until, err := strconv.ParseInt(words[0], 10, 64)
	length, err2 := strconv.ParseInt(words[1], 10, 64)
	if err != nil || err2 != nil {
		return nil
	}
	left := min(time.UnixMilli(until).Sub(now), scaled(length, time.Millisecond))
	if left <= 0 {
		return nil
	}
	return &pause{value: value, end: until, until: now.Add(left), all: words[2] == "all", over: make(chan struct{})}
}

// setPause adopts the pause in the registry.
func (s *Server) setPause(value string) {
	old := s.pause.Load()
	if old == nil && value == "" || old != nil && old.value == value {
		return
	}
	s.pause.Store(newPause(value, s.cfg.Now()))
	if old != nil {
		close(old.over)
	}
}

// holds reports whether a command has to wait. Commands of operators never wait, because one of them ends the pause.
func (s *Server) holds(p *pause, spec *eval.Spec, args [][]byte) bool {
	return p != nil && spec.Flags&eval.Admin == 0 && p.until.After(s.cfg.Now()) && (p.all || s.mayWrite(spec, args))
}

// mayWrite reports whether a command may change data or publish a message. For a script it may have to ask a tablet.
func (s *Server) mayWrite(spec *eval.Spec, args [][]byte) (writes bool) {
	switch {
	case !spec.IsWrite():
		return spec.Name == "publish" || spec.Name == "spublish"
	case spec.Flags&eval.Nested != 0:
		(&request.Command{Args: args, Spec: spec}).Each(func(inner *eval.Spec, _ uint8, args [][]byte) { writes = writes || s.mayWrite(inner, args) })
		return writes
	case spec.Public().Name == "eval":
		return !script.DeclaresNoWrites(args[1])
	case spec.Public().Name == "evalsha":
		text, _ := definitions.ScriptText(s.newHost(), args[1])
		return !script.DeclaresNoWrites(text)
	case spec.Public().Name == "fcall":
		return !s.functionDeclaresNoWrites(args[1])
	}
	return true
}

// functionDeclaresNoWrites returns false also if the function is unknown, or if its tablet does not answer.
func (s *Server) functionDeclaresNoWrites(name []byte) bool {
	reply, _ := definitions.ReadFunctions(&fanout.Client{Host: s.newHost()}, []byte("list"))
	return command.FunctionsWithoutWrites(reply)[strings.ToLower(string(name))]
}

// writePause writes the lines of INFO about the pause.
func (p *infoText) writePause() {
	reason, actions, left := "none", "none", time.Duration(0)
	if now, pause := p.srv.cfg.Now(), p.srv.pause.Load(); pause != nil && pause.until.After(now) {
		reason, actions, left = "client_pause", "write", pause.until.Sub(now)
		if pause.all {
			actions = "all"
		}
	}
	p.lines("paused_reason", reason, "paused_actions", actions, "paused_timeout_milliseconds", left.Milliseconds())
}

// pauseCheck is how often a paused session checks whether its client is still there.
const pauseCheck = time.Second

// waitForPause waits until no pause holds the command. It returns false if the client or the server has gone. The node's own
// saves do not wait.
func (c *session) waitForPause(spec *eval.Spec, args [][]byte) bool {
	if c.addr == string(setupAddr) {
		return true
	}
	c.blocked.Store(&blocked{}) // without a channel, because CLIENT UNBLOCK does not end a pause
	c.srv.blocked.Add(1)
	defer c.srv.blocked.Add(-1)
	defer c.blocked.Store(nil)
	for {
		p := c.srv.pause.Load()
		if !c.srv.holds(p, spec, args) {
			return true
		}
		timer := time.NewTimer(min(p.until.Sub(c.srv.cfg.Now()), pauseCheck))
		select {
		case <-timer.C:
		case <-p.over:
		case <-c.disconnected:
		case <-c.srv.stopping.Done():
		}
		timer.Stop()
		if c.abandoned() {
			return false
		}
	}
}

// clientPause implements CLIENT PAUSE milliseconds [WRITE | ALL]. While an earlier pause lasts, the later end and the stricter mode hold.
func (c *session) clientPause(args [][]byte, out []byte) []byte {
	mode := "all"
	switch {
	case len(args) > 4:
		return resp.AppendError(out, errSyntax)
	case len(args) == 4 && is(args[3], "write"):
		mode = "write"
	case len(args) == 4 && !is(args[3], "all"):
		return resp.AppendError(out, "ERR CLIENT PAUSE mode must be WRITE or ALL")
	}
	ms, ok := resp.ParseInt(args[2])
	now := c.srv.cfg.Now()
	switch {
	case !ok || ms > int64(1<<62)-now.UnixMilli():
		return resp.AppendError(out, "ERR timeout is not an integer or out of range")
	case ms < 0:
		return resp.AppendError(out, "ERR timeout is negative")
	}
	end := now.UnixMilli() + ms
	if p := c.srv.pause.Load(); p != nil && p.until.After(now) {
		end, ms = max(end, p.end), max(ms, p.until.Sub(now).Milliseconds()+1)
		if p.all {
			mode = "all"
		}
	}
	return c.setParameters(map[string]string{pauseParameter: fmt.Sprintf("%d %d %s", end, ms, mode)}, out)
}

func (c *session) clientUnpause(_ [][]byte, out []byte) []byte {
	return c.setParameters(map[string]string{pauseParameter: ""}, out)
}

// setParameters changes parameters of all nodes.
func (c *session) setParameters(values map[string]string, out []byte) []byte {
	ctx, cancel := context.WithTimeout(c.srv.ctx, c.srv.cfg.AdminTimeout)
	defer cancel()
	if err := c.srv.backend.SetParameters(ctx, values); err != nil {
		return c.srv.operator.AppendFailure(out, err)
	}
	return resp.AppendOK(out)
}
