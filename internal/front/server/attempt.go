package server

import (
	"bytes"
	"context"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/fencing"
)

// quordAttempt implements QUORD.ATTEMPT BEGIN job | JOIN attempt. BEGIN answers with a new attempt, when no tablet takes the writes of
// the job's earlier ones any more. After both, the writes of the connection belong to the attempt.
func (c *session) quordAttempt(args [][]byte, out []byte) []byte {
	if err := c.srv.backend.Format().Require(format.Attempts, "QUORD.ATTEMPT"); err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	attempt, ok := command.ParseAttempt(args[2])
	switch {
	case bytes.EqualFold(args[1], []byte("begin")):
		var err error
		client := c.besideLoop()
		if c.mark != 0 && c.srv.backend.Format().Has(format.StandbyRole) { // also if the connection has an attempt already
			client.Attempt = c.mark
		}
		if attempt, err = fencing.BeginAttempt(client, bytes.Clone(args[2])); err == nil {
			err = c.recordAttempt(attempt, 0)
		}
		if err != nil && strings.HasPrefix(err.Error(), "READONLY") { // the role of the cluster forbids the job
			return resp.AppendError(out, err.Error())
		}
		if err != nil {
			return resp.AppendError(out, "TRYAGAIN the attempt has not begun: "+err.Error())
		}
	case !ok || !bytes.EqualFold(args[1], []byte("join")):
		return resp.AppendError(out, errSyntax+": QUORD.ATTEMPT BEGIN job | JOIN attempt")
	}
	c.joinAttempt(attempt)
	return resp.AppendInt(out, int64(attempt))
}

func (c *session) joinAttempt(attempt uint32) {
	c.pipeline.Attempt = attempt
	c.level.CompareAndSwap(nil, new(request.Level)) // a copy compares before it writes, so no keyspace may give it stale reads
}

// recordAttempt follows a change in all tablets that refuses some writes. It ends the changes of the registry that they have let pass.
func (c *session) recordAttempt(attempt uint32, reached role.Role) error {
	ctx, cancel := context.WithTimeout(c.srv.ctx, c.srv.cfg.AdminTimeout)
	defer cancel()
	return c.srv.backend.RecordAttempt(ctx, attempt, reached)
}

// fence asks a tablet, and returns an error unless the attempt of the connection is the latest one of its job.
func (c *session) fence() error {
	ask := request.NewCommand(command.CheckAttempt()...)
	ask.Attempt = c.pipeline.Attempt
	if _, err := fanout.Reply(fanout.AskSlot(c.srv.newHost(), 0, ask)); err != nil {
		return operator.Refusal(err.Error())
	}
	return nil
}

// fenced returns the context for changes of the registry.
func (c *session) fenced() context.Context {
	if c.pipeline.Attempt == 0 {
		return c.srv.ctx
	}
	return operator.WithFence(c.srv.ctx, c.fence)
}

// unlessSuperseded refuses a change of the whole cluster if the attempt of the connection is superseded. That may happen later, too, so
// a change of the libraries carries the attempt, and one of the registry has the context of fenced.
func unlessSuperseded(handle handler) handler {
	return func(c *session, args [][]byte, out []byte) []byte {
		if c.pipeline.Attempt != 0 {
			if err := c.fence(); err != nil {
				return resp.AppendError(out, err.Error())
			}
		}
		return handle(c, args, out)
	}
}
