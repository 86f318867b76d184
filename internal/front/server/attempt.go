package server

import (
	"bytes"
	"context"
	"math"
	"math/rand/v2"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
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
		attempt = 1 + rand.Uint32N(math.MaxUint32)
		err := c.beginAttempt(args[2], attempt)
		if err != nil && strings.HasPrefix(err.Error(), "READONLY") { // the role of the cluster forbids the job
			return resp.AppendError(out, err.Error())
		}
		if err != nil {
			return resp.AppendError(out, "TRYAGAIN the attempt has not begun: "+err.Error())
		}
	case !ok || !bytes.EqualFold(args[1], []byte("join")):
		return resp.AppendError(out, errSyntax+": QUORD.ATTEMPT BEGIN job | JOIN attempt")
	}
	c.pipeline.Attempt = attempt
	c.level.CompareAndSwap(nil, new(request.Level)) // a copy compares before it writes, so no keyspace may give it stale reads
	return resp.AppendInt(out, int64(attempt))
}

// beginAttempt supersedes the earlier attempts of a job wherever writes are decided.
func (c *session) beginAttempt(job []byte, attempt uint32) error {
	client, begin := c.besideLoop(), request.NewCommand(command.BeginAttempt(bytes.Clone(job), attempt)...)
	err := fanout.ChangeEach(client, fanout.Tablets(client.Slots()), begin, "told") // an error also of a tablet that has the old format
	if err != nil {
		return err
	}
	return c.endSuperseded(client, attempt)
}

// endSuperseded follows a change in all tablets that refuses some writes. It ends those which the coordinator or the registry have let pass.
// attempt is a new random number.
func (c *session) endSuperseded(client *fanout.Client, attempt uint32) error {
	if client.Rules().Coordinator {
		// The coordinator may have evaluated such a write. It ends that batch before it answers.
		if _, err := fanout.ChangeTogether(client, request.NewCommand(command.CheckAttempt()...)); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(c.srv.ctx, c.srv.cfg.AdminTimeout)
	defer cancel()
	return c.srv.backend.RecordAttempt(ctx, attempt)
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
