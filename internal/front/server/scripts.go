package server

import (
	"bytes"
	"context"
	"log/slog"
	"sync"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// sentScripts counts how often this node has sent each script.
type sentScripts struct {
	mu   sync.Mutex
	uses pipeline.Uses // guarded by mu
}

// CountUse implements pipeline.Host.
func (b *batch) CountUse(d script.Digest) int {
	s := &b.srv.scripts
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.uses.Count(d)
}

// Verdicts implements pipeline.Host.
func (b *batch) Verdicts() *pipeline.Verdicts { return &b.srv.verdicts }

// Start implements pipeline.Host.
func (b *batch) Start(r *request.Request) { b.backend.Submit([]*request.Request{r}) }

// Effect implements pipeline.Host: it logs a line, a refusal or a flush, or publishes a message.
func (b *batch) Effect(words [][]byte) {
	switch {
	case is(words[0], "log"):
		level := slog.LevelInfo
		switch words[1][0] - '0' {
		case 0, 1:
			level = slog.LevelDebug
		case 3:
			level = slog.LevelWarn
		}
		b.srv.cfg.Log.Log(context.Background(), level, "redis.log in a script", "line", string(words[2]))
	case is(words[0], command.RefusedEffect):
		b.session.rights.note(users.NewRefusal(string(words[1]), "lua", words[2], words[3]), "script")
	case is(words[0], command.FlushedEffect):
		flushedByScript(b.session, words[1:])
	case is(words[0], "spublish"):
		b.send(b.srv, pubsub.Shard, words[1], words[2])
	default:
		b.send(b.srv, pubsub.Channel, words[1], words[2])
	}
}

// askHome executes a command in the home of a script.
func (s *Server) askHome(d script.Digest, cmd request.Command) *request.Request {
	return s.askSlot(slot.Of(d[:]), cmd)
}

// askSlot executes a command in the tablet with a slot.
func (s *Server) askSlot(at uint16, cmd request.Command) *request.Request {
	for {
		slots := s.backend.Slots()
		r := fanout.About(slots.Range(slots.Tablet(at)), cmd.Spec.IsWrite(), cmd)
		s.fanout.Ask([]*request.Request{r})
		if s.fanout.Divided(r) == nil {
			return r
		}
	}
}

// scriptLoad implements SCRIPT LOAD.
func (c *session) scriptLoad(args [][]byte, out []byte) []byte {
	// The node may read a failed request after this session has reused its buffer (Backend.Submit).
	reply, problem := fanout.Answer(c.srv.askHome(script.DigestOf(args[2]), pipeline.LoadScript(bytes.Clone(args[2]))))
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return append(out, reply...)
}

// scriptShow implements SCRIPT SHOW.
func (c *session) scriptShow(args [][]byte, out []byte) []byte {
	text, problem := c.srv.scriptText(args[2])
	switch {
	case problem != "":
		return resp.AppendError(out, problem)
	case text == nil:
		return resp.AppendError(out, "NOSCRIPT No matching script.")
	}
	return resp.AppendBulk(out, text)
}

// scriptText returns the text of the script with a SHA1, or nil. problem is the text of an error.
func (s *Server) scriptText(name []byte) (text []byte, problem string) {
	d, ok := script.ParseDigest(name)
	if !ok {
		return nil, ""
	}
	reply, problem := fanout.Answer(s.askHome(d, request.NewCommand([]byte("_script"), []byte(d.String()))))
	text, _, _ = resp.BulkAt(reply) // nil for a null
	return text, problem
}

// scriptExists implements SCRIPT EXISTS.
func (c *session) scriptExists(args [][]byte, out []byte) []byte {
	known, problem := c.srv.knownScripts(args[2:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	out = resp.AppendArray(out, len(args)-2)
	for _, name := range args[2:] {
		d, _ := script.ParseDigest(name)
		out = resp.AppendInt(out, known[d])
	}
	return out
}

// knownScripts asks the homes of scripts which of them they know: 1 or 0. problem is the text of an error.
func (s *Server) knownScripts(names [][]byte) (known map[script.Digest]int64, problem string) {
	slots, of := s.backend.Slots(), map[uint32][]script.Digest{}
	for _, name := range names {
		if d, ok := script.ParseDigest(name); ok {
			home := pipeline.Home(slots, d)
			of[home] = append(of[home], d)
		}
	}
	var reqs []*request.Request
	for home, digests := range of {
		cmd := request.NewCommand([]byte("_knownscripts"))
		for _, d := range digests {
			cmd.Args = append(cmd.Args, []byte(d.String()))
		}
		reqs = append(reqs, fanout.About(slots.Range(home), false, cmd))
	}
	s.fanout.Ask(reqs)
	known = map[script.Digest]int64{}
	for _, r := range reqs {
		if s.fanout.Divided(r) != nil {
			return s.knownScripts(names)
		}
		reply, problem := fanout.Answer(r)
		if problem != "" {
			return nil, problem
		}
		_, rest, err := resp.Elements(reply)
		for _, d := range of[r.Tablet] {
			if err == nil {
				known[d], rest, err = resp.IntAt(rest)
			}
		}
	}
	return known, ""
}

// scriptFlush implements SCRIPT FLUSH [ASYNC|SYNC].
func (c *session) scriptFlush(args [][]byte, out []byte) []byte {
	if len(args) > 3 || len(args) == 3 && !is(args[2], "sync") && !is(args[2], "async") {
		return resp.AppendError(out, "ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	return c.changeAll(request.NewCommand([]byte("_flushscripts")), c.srv.tablets(c.clusterAware), "flushed", out)
}

// scriptDebug implements SCRIPT DEBUG.
func (c *session) scriptDebug(args [][]byte, out []byte) []byte {
	switch {
	case is(args[2], "no"):
		return resp.AppendOK(out)
	case is(args[2], "yes"), is(args[2], "sync"):
		return resp.AppendError(out, "ERR there is no debugger for scripts")
	}
	return resp.AppendError(out, "ERR Use SCRIPT DEBUG YES/SYNC/NO")
}

// scriptKill implements SCRIPT KILL.
func (c *session) scriptKill(_ [][]byte, out []byte) []byte {
	return resp.AppendError(out, "NOTBUSY No scripts in execution right now.")
}
