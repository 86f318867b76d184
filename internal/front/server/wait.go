package server

import (
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// wait implements WAIT replicas timeout. It returns the number of replicas besides the leader that have all writes of the client on
// disk. In a transaction it does not wait, as in Redis.
func (c *session) wait(args [][]byte, out []byte) []byte {
	want, isInt := resp.ParseInt(args[1])
	if !isInt {
		return resp.AppendError(out, errNotInteger)
	}
	n, err := c.awaitReplicas(want, args[2])
	if err != nil {
		return c.appendError(out, err)
	}
	return resp.AppendInt(out, n)
}

// waitAOF implements WAITAOF local replicas timeout. WAIT counts copies on disk already, and no write is acknowledged before it
// is on disk, so the local count is always 1.
func (c *session) waitAOF(args [][]byte, out []byte) []byte {
	local, isInt := resp.ParseInt(args[1])
	want, alsoInt := resp.ParseInt(args[2])
	switch {
	case !isInt:
		return resp.AppendError(out, errNotInteger)
	case local < 0 || local > 1:
		return resp.AppendError(out, "ERR value is out of range, value must between 0 and 1")
	case !alsoInt || want < 0:
		return resp.AppendError(out, "ERR value is out of range, must be positive")
	}
	n, err := c.awaitReplicas(want, args[3])
	if err != nil {
		return c.appendError(out, err)
	}
	return resp.AppendInt(resp.AppendInt(resp.AppendArray(out, 2), 1), n)
}

// awaitReplicas calls blocking.Replicas with a timeout in milliseconds.
func (c *session) awaitReplicas(want int64, timeout []byte) (int64, error) {
	ms, isInt := resp.ParseInt(timeout)
	switch {
	case !isInt:
		return 0, fanout.Refusal("ERR timeout is not an integer or out of range")
	case ms < 0:
		return 0, fanout.Refusal(eval.ErrTimeoutNegative)
	case c.transaction.executing:
		want = 0
	}
	return blocking.Replicas(&c.host, &waitingSession{c: c}, want, time.Duration(min(ms, maxWait.Milliseconds()))*time.Millisecond)
}

// maxWait bounds the timeout of WAIT, so that it fits into a time.Duration.
const maxWait = 1000 * time.Hour
