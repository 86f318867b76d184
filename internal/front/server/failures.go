package server

import (
	"bytes"
	"io"
	"iter"
	"net"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// pipeline.Connection has the rules for failures within a pipeline. The plan applies them to its commands. This file applies
// them to the commands that the session executes itself, such as FLUSHALL, BLPOP and PUBLISH.

// pipelinePause is the longest pause in the input that does not end a pipeline with a failure.
const pipelinePause = 20 * time.Millisecond

// maxFollowing bounds the bytes of further input in which a batch looks for writes.
const maxFollowing = 4 << 20

// rest is what a batch knows of the commands that follow it.
type rest struct {
	next         [][]byte // the command that waits for the batch, or nil
	asked, input bool     // the batch has looked for further input, and has found some
}

// More implements pipeline.Host. It looks at the input once, before the client has the last replies of the batch. So
// commands that the client sends after these replies never count.
func (b *batch) More() bool {
	if c := b.session; !b.rest.asked {
		b.rest.asked = true
		b.rest.input = c.moreBuffered() || c.input.Waiting() > 0 || len(b.peek()) > 0
	}
	return b.rest.input
}

// peek returns the input that arrives within pipelinePause. A session that is closing executes none of it.
func (b *batch) peek() [][]byte {
	if b.srv.stopping.Err() != nil {
		return nil
	}
	return b.session.input.Peek(pipelinePause)
}

// Following implements pipeline.Host.
func (b *batch) Following() iter.Seq[request.Command] {
	return func(yield func(request.Command) bool) {
		c := b.session
		if b.rest.next != nil && !yield(c.command(b.rest.next...)) || !b.More() {
			return
		}
		offer := func(cmd resp.Command) (more bool) {
			if cmd.Oversize > 0 {
				return true
			}
			spec, _ := command.Check(cmd.Args, nil)
			return spec == nil || yield(c.command(cmd.Args...))
		}
		for _, cmd := range c.returned {
			if !offer(cmd) {
				return
			}
		}
		pieces := net.Buffers(append([][]byte{c.rd.Unread()}, b.peek()...))
		rd := resp.NewReader(io.LimitReader(&pieces, maxFollowing), b.srv.cfg.limits(true))
		for rd.Fill() == nil { // Fill also returns an error of Next; the session reports it when it gets there
			for cmd, ok, _ := rd.Next(); ok; cmd, ok, _ = rd.Next() {
				if !offer(cmd) {
					return
				}
			}
		}
	}
}

// refuses appends an error and returns true if an earlier failure of the pipeline forbids a command on some keys within slots.
func (b *batch) refuses(k *call, slots slot.Range, write bool) bool {
	if !b.session.pipeline.Failed() {
		return false
	}
	f := b.session.pipeline.Refusal(slots, write, b.Now())
	if f != nil {
		b.inline, k.failed = resp.AppendError(b.inline, f.Error()), true
	}
	return f != nil
}

// noteReply records the reply in inline to a command on some keys within slots.
func (b *batch) noteReply(k *call, slots slot.Range, write bool) {
	conn, reply := &b.session.pipeline, b.inline[b.mark:]
	k.failed = pipeline.Repeatable(reply)
	uncertain := isError(reply) && bytes.HasPrefix(reply[1:], []byte(request.Unknown.Word()))
	if k.failed || uncertain {
		conn.NoteFailure(slots, write, b.Now())
	}
	if write && !k.failed {
		conn.NoteWrite()
	}
}
