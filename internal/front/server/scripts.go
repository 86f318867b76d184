package server

import (
	"bytes"
	"context"
	"log/slog"
	"sync"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/serving/definitions"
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

// scriptLoad implements SCRIPT LOAD.
func (c *session) scriptLoad(args [][]byte, out []byte) []byte {
	// The node may read a failed request after this session has reused its buffer (Backend.Submit).
	name, err := definitions.LoadScript(c.srv.newHost(), bytes.Clone(args[2]))
	if err != nil {
		return c.appendError(out, err)
	}
	return resp.AppendBulk(out, name)
}

// scriptShow implements SCRIPT SHOW.
func (c *session) scriptShow(args [][]byte, out []byte) []byte {
	text, err := definitions.ScriptText(c.srv.newHost(), args[2])
	switch {
	case err != nil:
		return c.appendError(out, err)
	case text == nil:
		return resp.AppendError(out, "NOSCRIPT No matching script.")
	}
	return resp.AppendBulk(out, text)
}

// scriptExists implements SCRIPT EXISTS.
func (c *session) scriptExists(args [][]byte, out []byte) []byte {
	known, err := definitions.KnownScripts(c.srv.newHost(), args[2:])
	if err != nil {
		return c.appendError(out, err)
	}
	out = resp.AppendArray(out, len(known))
	for _, n := range known {
		out = resp.AppendInt(out, n)
	}
	return out
}

// scriptFlush implements SCRIPT FLUSH [ASYNC|SYNC].
func (c *session) scriptFlush(args [][]byte, out []byte) []byte {
	if len(args) > 3 || len(args) == 3 && !is(args[2], "sync") && !is(args[2], "async") {
		return resp.AppendError(out, "ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	}
	return c.appendOK(out, definitions.FlushScripts(c.besideLoop()))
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
