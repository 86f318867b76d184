package server

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A write that waits for data joins the batch if the client's last one has found data at once (pipeline.Plan.Try). If it finds none, it
// and the commands behind it return to the input. So such a batch takes only commands whose planning leaves no trace.

// next returns the next complete command of the input.
func (c *session) next() (cmd resp.Command, ok bool, err error) {
	if len(c.returned) == 0 {
		return c.rd.Next()
	}
	if cmd, c.returned = c.returned[0], c.returned[1:]; len(c.returned) == 0 {
		c.returned = nil
	}
	return cmd, true, nil
}

// moreBuffered reports whether the session has read input that is in no batch yet.
func (c *session) moreBuffered() bool { return len(c.returned) > 0 || c.rd.Partial() }

// planWaiting plans a command that waits for data as a try, if that is likely to succeed. It reports whether it did.
func (c *session) planWaiting(b *batch, k *call, spec *eval.Spec, cmd resp.Command) bool {
	if !b.plan.Tries() {
		if !c.taker.ServedAtOnce || !spec.IsWrite() {
			return false
		}
		if len(b.calls) > b.plan.Len()+1 || b.calls[0].muted || !c.fitsTry(b, spec, cmd) {
			if k = c.finishEarlier(b); c.quit || !c.fitsTry(b, spec, cmd) {
				return false
			}
		}
	}
	if c.planTablet(b, k, spec, cmd); !k.rejected {
		b.plan.Try()
	}
	return true
}

// followsTry reports whether a command may join a batch that is a try.
func (c *session) followsTry(b *batch, cmd resp.Command) bool {
	if cmd.Oversize > 0 || c.turn.endsPiece(len(b.calls)) {
		return false
	}
	spec, _ := command.Check(cmd.Args, nil)
	if spec == nil || c.srv.table[spec].handle != nil || c.awaitsRestore(c.srv.table[spec]) || !c.fitsTry(b, spec, cmd) {
		return false
	}
	v := c.rights.now()
	return v.All() || spec.CheckRights(&v.Rights, c.rights.database(), cmd.Args).Reason == acl.Allowed
}

func (c *session) fitsTry(b *batch, spec *eval.Spec, cmd resp.Command) bool {
	if c.caching != nil || c.trail != nil || c.silent || c.skip > 0 || c.srv.monitors.any.Load() || c.srv.pause.Load() != nil {
		return false
	}
	to := c.command(cmd.Args...)
	return b.plan.Fits(&to, cmd.Size, c.options(b, &to))
}

// endTry returns the commands that an executed try has given up to the input, and reports whether there are any.
func (c *session) endTry(b *batch) bool {
	first := slices.IndexFunc(b.calls, func(k call) bool { return k.kind == plannedCall && int(k.planned) >= b.plan.Len() })
	if first < 0 {
		return false
	}
	again := make([]resp.Command, 0, len(b.calls)-first+len(c.returned))
	for i := first; i < len(b.calls); i++ {
		cmd := resp.Command{Args: b.calls[i].args}
		for _, arg := range cmd.Args {
			cmd.Size += len(arg)
		}
		again = append(again, cmd)
	}
	clear(b.calls[first:])
	b.calls, c.returned, c.taker.ServedAtOnce = b.calls[:first], append(again, c.returned...), false
	return true
}
