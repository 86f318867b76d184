package server

import (
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/front/socket"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// emit appends the replies of all calls to the output in order, and counts them.
func (c *session) emit(b *batch, start time.Time) error {
	c.caching.awaitOwnChanges() // before a long reply leaves
	took := time.Since(start)
	delay, timed := took, untimed
	if b.resumed.After(start) {
		delay = time.Since(b.resumed)
	}
	c.noteSlow(b, delay, c.findWork(b, delay))
	if c.pipeline.Failed() {
		b.More() // long replies reach the client at once
	}
	if len(b.inline) > freeReplies {
		b.reserve(len(b.inline), nil, true)
	}
	counting := callCount{srv: c.srv, took: took}
	for i := range b.calls {
		k := &b.calls[i]
		reply, value := c.replyOf(b, k)
		if b.late > 0 {
			c.findLateWork(b, k)
		}
		if c.trail != nil {
			c.trail.ended(k, reply)
		}
		switch {
		case k.queued: // counts when it is executed
		case k.rejected:
			k.entry.rejected.Add(1)
			c.srv.errors.add(reply)
		default:
			if k.queue != nil {
				c.emitQueue(k.queue, reply, &counting)
			}
			for j := range k.queue {
				timed = max(timed, k.queue[j].entry.timing)
			}
			timed = max(timed, k.entry.timing)
			counting.add(k.entry, reply)
		}
		if bytes := int(k.size) + len(reply) + len(value); c.costs.Picks(int64(bytes) + int64(k.work)) {
			c.countCost(k, bytes)
		}
		var err error
		switch {
		case k.partlyMuted:
			err = c.putUnmuted(b, k, reply)
		case k.muted:
		case value != nil:
			err = c.putValue(b, value)
		default:
			err = c.put(b, reply, k.entry.plainReply)
		}
		if err != nil {
			return c.abandon(b.calls[i+1:], &counting, err)
		}
		if len(reply) > pipeline.LongReply || value != nil || len(b.merged) > 0 {
			b.drop(k)
		}
	}
	c.caching.awaitOwnChanges() // replyOf may have executed further writes
	b.out = c.caching.appendHeld(b.out)
	counting.end()
	c.srv.noteLatency(timed, delay)
	c.commands.Add(int64(len(b.calls)))
	c.srv.counted.commands.Add(uint64(len(b.calls)))
	if len(b.calls) > 0 {
		c.last.Store(b.calls[len(b.calls)-1].entry)
	}
	return nil
}

// abandon accounts for the calls that cannot be answered, and returns err. They count, because a Dump must know of every write.
func (c *session) abandon(calls []call, counting *callCount, err error) error {
	for i := range calls {
		if k := &calls[i]; !k.queued && !k.rejected {
			counting.add(k.entry, nil)
		}
	}
	counting.end()
	return c.trail.abandoned(calls, err)
}

// replyOf returns the reply to a call as RESP3. If value is not nil, the reply is that bulk string instead. It executes the call first if that
// is still to be done.
func (c *session) replyOf(b *batch, k *call) (reply, value []byte) {
	switch k.kind {
	case inlineCall:
		if k.failed {
			b.merged = b.plan.AppendFailure(b.merged[:0], b.inline[k.from:k.to])
			return b.merged, nil
		}
		return b.inline[k.from:k.to], nil
	case publishCall:
		b.published.await()
		p := b.published.list[k.from]
		b.merged = resp.AppendInt(b.merged[:0], p.Clients+int64(p.clients))
		return b.merged, nil
	}
	reply, value = b.plan.Answer(k.planned)
	if reply == nil && b.plan.Due(k.planned) != nil {
		// That may take long, so the replies that are ready go first. An error shows again at the next write.
		_ = c.flush(b)
		c.endWriting()
		b.finishLate(k.planned)
		reply, value = b.plan.Answer(k.planned)
	}
	if reply == nil {
		reply = b.merge(k.planned)
	}
	return reply, value
}

// merge returns the reply to a command that has failed or was divided.
func (b *batch) merge(c pipeline.Call) []byte {
	b.merged = b.appendReply(b.merged[:0], c)
	b.largest = max(b.largest, len(b.merged))
	if len(b.merged) > freeReplies {
		b.reserve(len(b.merged), nil, true)
	}
	return b.merged
}

// appendReply appends the reply to a command after finish.
func (b *batch) appendReply(out []byte, c pipeline.Call) []byte {
	if bound := b.srv.mergeBound(); b.plan.Gathered(c) > bound {
		return resp.AppendError(out, fmt.Sprintf(
			"ERR the values take more than %d bytes (CONFIG SET %s); ask for fewer keys at a time", bound, eval.MemoryLimit))
	}
	return b.plan.AppendReply(out, c)
}

// drop frees the long replies of a call after they were written.
func (b *batch) drop(k *call) {
	if k.kind == plannedCall {
		b.plan.Drop(k.planned, b.release)
	}
	if len(b.merged) > freeReplies {
		b.release(len(b.merged), nil)
	}
	b.merged = shrink(b.merged)
}

// put appends one reply to the output, converted to the session's protocol. It writes a long reply immediately, without
// a copy. plain is set if the reply is known to need no conversion.
func (c *session) put(b *batch, reply []byte, plain bool) error {
	if c.proto == 3 && resp.IsNullArray(reply) {
		reply = resp.AppendNull(nil)
	}
	if c.proto == 3 || plain || sameInRESP2(reply) || len(reply) >= chunk/4 && resp.OnlyBulkStrings(reply) {
		if len(reply) < chunk/4 {
			b.out = append(b.out, reply...)
		} else {
			if err := c.flush(b); err != nil {
				return err
			}
			return c.write(reply)
		}
	} else {
		b.out = appendRESP2(b.out, reply)
	}
	if len(b.out) >= chunk || len(reply) >= longish && len(b.out) >= longishChunk {
		return c.flush(b)
	}
	return nil
}

// Replies from longish bytes on are written once there are longishChunk bytes. So a pipeline of them fits into a buffer that the batch keeps,
// and growing a larger one each time would cost more than the further writes.
const longish, longishChunk = 2 << 10, 40 << 10

// appendRESP2 appends a reply, or the confirmations of several subscriptions, in RESP2.
func appendRESP2(out, reply []byte) []byte {
	for len(reply) > 0 {
		n := len(reply)
		if reply[0] == '>' {
			if next, err := resp.Len(reply); err == nil {
				n = next
			}
		}
		var err error
		if out, err = resp.Downgrade(out, reply[:n]); err != nil {
			out = appendInternal(out, reply[:n])
		}
		reply = reply[n:]
	}
	return out
}

// sameInRESP2 reports whether a reply is the same in both versions of the protocol, as nearly all replies are.
func sameInRESP2(reply []byte) bool {
	return len(reply) > 0 && (reply[0] == '$' || reply[0] == '+' || reply[0] == ':' || reply[0] == '-')
}

// putValue writes a value of the store as a bulk string, without a copy. It builds the header itself, so the reply is always complete.
func (c *session) putValue(b *batch, value []byte) error {
	b.out = resp.AppendBulkHeader(b.out, len(value))
	rest := c.writeTogether([3][]byte{b.out, value, crlf})
	for _, part := range rest[:2] {
		if err := c.write(part); err != nil {
			return err
		}
	}
	b.out = append(b.out[:0], rest[2]...)
	return nil
}

var crlf = []byte("\r\n")

// writeTogether tries to send a header, a value and its end in one system call, and returns the unsent rest of each. It does not wait
// for the client. A call costs as much as tens of kilobytes.
func (c *session) writeTogether(parts [3][]byte) [3][]byte {
	if c.raw == nil || c.tls != nil || len(parts[0]) == 0 || len(parts[1]) > 4*chunk {
		return parts
	}
	c.sending.SetPassive(true)
	defer c.sending.SetPassive(false)
	c.beginWriting()
	if c.broken != nil {
		return parts
	}
	sent := socket.WriteParts(c.raw, parts)
	c.out.Add(int64(sent))
	c.srv.counted.bytesOut.Add(uint64(sent))
	for i, part := range parts {
		n := min(sent, len(part))
		parts[i], sent = part[n:], sent-n
	}
	return parts
}

// flush writes the output buffer.
func (c *session) flush(b *batch) error {
	err := c.write(b.out)
	b.out = b.out[:0]
	return err
}

func isError(reply []byte) bool { return len(reply) > 0 && (reply[0] == '-' || reply[0] == '!') }

// appendInternal replies with an internal error in place of a malformed reply of a tablet.
func appendInternal(out, reply []byte) []byte { return pipeline.AppendMalformed(out, reply) }
