package server

import (
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// firstWaitCheck and lastWaitCheck are the shortest and the longest pause before WAIT asks the leaders again.
const firstWaitCheck, lastWaitCheck = time.Millisecond, 50 * time.Millisecond

// wait implements WAIT replicas timeout. It returns the number of replicas besides the leader that have all writes of the client on
// disk. In a transaction it does not wait, as in Redis.
//
// An acknowledged write is on a majority of the replicas, but only the leaders know how many that are. So WAIT always asks them.
func (c *session) wait(args [][]byte, out []byte) []byte {
	want, isInt := resp.ParseInt(args[1])
	if !isInt {
		return resp.AppendError(out, errNotInteger)
	}
	n, problem := c.awaitReplicas(want, args[2])
	if problem != "" {
		return resp.AppendError(out, problem)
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
	n, problem := c.awaitReplicas(want, args[3])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendInt(resp.AppendInt(resp.AppendArray(out, 2), 1), n)
}

// awaitReplicas waits until want replicas besides the leader have all writes of the client on disk, and returns their number.
// problem is the text of an error.
func (c *session) awaitReplicas(want int64, timeout []byte) (n int64, problem string) {
	ms, isInt := resp.ParseInt(timeout)
	switch {
	case !isInt:
		return 0, "ERR timeout is not an integer or out of range"
	case ms < 0:
		return 0, "ERR timeout is negative"
	}
	var until time.Time
	if ms > 0 {
		until = c.srv.cfg.Now().Add(time.Duration(min(ms, int64(maxWait/time.Millisecond))) * time.Millisecond)
	}
	w, end := c.startBlocked()
	defer end()
	positions := map[uint32]int64{}
	for pause := firstWaitCheck; ; pause = min(2*pause, lastWaitCheck) {
		if !c.srv.backend.HintWaits(c.hint) { // no replica has a hint
			n, problem = c.srv.storedBy(positions)
		}
		switch {
		case problem != "":
			return 0, problem
		case n >= want || c.transaction.executing || !until.IsZero() && !c.srv.cfg.Now().Before(until):
			return n, ""
		}
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case problem = <-w.unblock:
			if problem != "" {
				return 0, problem
			}
			return n, ""
		case <-c.disconnected:
		case <-c.srv.stopping.Done():
		}
		timer.Stop()
		if c.abandoned() {
			return 0, c.giveUp()
		}
	}
}

// maxWait bounds the timeout of WAIT, so that it can be added to the time.
const maxWait = 1000 * time.Hour

// storedBy returns how many replicas besides the leader have each tablet on disk up to its position, at least. It sets the positions
// of tablets that have none to the present ones.
func (s *Server) storedBy(positions map[uint32]int64) (least int64, problem string) {
	least = -1
	slots := s.backend.Slots()
	next := make([]slot.Range, slots.Len())
	for i := range next {
		next[i] = slots.At(i)
	}
	for len(next) > 0 && problem == "" {
		reqs := make([]*request.Request, min(fanout.InFlight, len(next)))
		for i, t := range next[:len(reqs)] {
			at := strconv.FormatInt(positions[t.Tablet()], 10)
			reqs[i] = fanout.About(t, false, request.NewCommand([]byte("_stored"), []byte(at)))
		}
		next = next[len(reqs):]
		s.fanout.AskLeaders(reqs)
		for _, r := range reqs {
			if now := s.fanout.Divided(r); now != nil {
				next = append(next, now...)
				continue
			}
			var reply []byte
			reply, problem = fanout.Answer(r)
			if problem != "" {
				break
			}
			_, rest, err := resp.Elements(reply)
			position, rest, err2 := resp.IntAt(rest)
			n, _, err3 := resp.IntAt(rest)
			if err != nil || err2 != nil || err3 != nil {
				return 0, "ERR internal error: a tablet gave no position"
			}
			positions[r.Tablet] = position
			if least < 0 || n < least {
				least = n
			}
		}
	}
	return max(least, 0), problem
}
