package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// prefillPipeline is the number of keys that a connection sets in one batch during the prefill.
	prefillPipeline = 64
	// Pauses before a retry of a connection or of a refused key.
	firstPause, lastPause = 10 * time.Millisecond, 500 * time.Millisecond
	// maxCodes is the maximum number of error codes that are counted separately.
	maxCodes = 64
)

// worker is one connection with its results. Only one goroutine uses it.
type worker struct {
	*run
	id    int
	addr  int // index of the server of the latest connection
	work  *workload
	batch []byte
	ops   []op
	// held has the histogram of each successful operation that waits for the reply to Then.
	held []*hdrhistogram.Histogram

	get, set                   *hdrhistogram.Histogram
	misses, reconnects, unsent int64
	errors                     map[string]int64
	firstError                 string // the beginning of the first error reply

	// mu guards conn, which another goroutine closes if the run ends early. conn is nil while the worker is
	// disconnected.
	mu   sync.Mutex
	conn *conn
}

// adopt makes k the connection of the worker.
func (w *worker) adopt(k *conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conn = k
}

// drop closes the connection, which wakes a goroutine that waits for replies on it.
func (w *worker) drop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn != nil {
		_ = w.conn.Close() // only to end reads and writes
		w.conn = nil
	}
}

// connection returns the current connection, or nil.
func (w *worker) connection() *conn {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.conn
}

func (w *worker) clear() {
	w.get, w.set = newHistogram(), newHistogram()
	w.errors = map[string]int64{}
	w.misses, w.reconnects, w.unsent = 0, 0, 0
}

// prefill sets this worker's share of the keys. It retries refused keys.
func (w *worker) prefill(ctx context.Context) error {
	n, all := w.Keys, uint64(w.Clients)
	next, end := n*uint64(w.id)/all, n*uint64(w.id+1)/all
	var again []op
	limit := max(1, min(prefillPipeline, maxBatch/(w.MaxSize+64)))
	pause := firstPause
	giveUp := time.Now().Add(w.Timeout)
	for next < end || len(again) > 0 {
		if err := ctx.Err(); err != nil {
			return err
		}
		w.ops = append(w.ops[:0], again...)
		again = again[:0]
		for ; next < end && len(w.ops) < limit; next++ {
			w.ops = append(w.ops, op{set: true, key: next})
		}
		last := ""
		err := w.exchange(func(i int, r resp.Value) {
			if failed(r) {
				again = append(again, w.ops[i])
				last = fmt.Sprintf("%.*s", maxText, r.Text)
			}
		})
		if err != nil {
			again = append(again[:0], w.ops...) // a key may be set twice
			if err := w.reconnect(ctx, time.Now().Add(w.Timeout)); err != nil {
				return err
			}
		}
		w.done.Add(int64(len(w.ops) - len(again)))
		if len(again) < len(w.ops) {
			pause, giveUp = firstPause, time.Now().Add(w.Timeout)
			continue
		}
		if time.Now().After(giveUp) {
			if last == "" {
				return err
			}
			return fmt.Errorf("%s answers nothing but %s", w.Addrs[w.addr], last)
		}
		if !sleep(ctx, pause) {
			return ctx.Err()
		}
		pause = min(2*pause, lastPause)
	}
	return nil
}

// load executes operations until all are taken or the time is up.
func (w *worker) load(ctx context.Context) error {
	end := time.Time{}
	if w.Duration > 0 {
		end = w.start.Add(w.Duration)
	}
	sched := newSchedule(&w.Config, w.start, w.id)
	for sent := 0; ; sent++ {
		due, waited := time.Now(), false
		if w.Rate > 0 {
			due = sched.due(sent)
			if !end.IsZero() && !due.Before(end) {
				return nil
			}
			if wait := time.Until(due); wait > 0 {
				if !sleep(ctx, wait) {
					return nil
				}
				// Timers may be a millisecond late, which is not the server's fault.
				due, waited = time.Now(), true
			}
		}
		if ctx.Err() != nil {
			return nil
		}
		if !end.IsZero() && !waited && !time.Now().Before(end) {
			if w.Rate > 0 {
				w.unsent += sched.dueBefore(end, sent) * int64(w.Pipeline)
			}
			return nil
		}
		n := w.take()
		if n == 0 {
			return nil
		}
		w.draw(n)
		answered := 0
		err := w.exchange(func(i int, r resp.Value) {
			answered++
			w.note(w.ops[i], r, due)
		})
		for _, h := range w.held {
			record(h, time.Since(due))
		}
		w.held = w.held[:0]
		w.done.Add(int64(answered))
		if err == nil || ctx.Err() != nil {
			continue
		}
		w.fail(err, n-answered)
		giveUp := time.Now().Add(w.Timeout)
		if !end.IsZero() && end.Before(giveUp) {
			giveUp = end
		}
		if err := w.reconnect(ctx, giveUp); err != nil && (end.IsZero() || time.Now().Before(end)) {
			return err
		}
	}
}

// take returns the number of operations that this worker may execute next, or 0 if none are left.
func (w *worker) take() int {
	if w.Requests == 0 {
		return w.Pipeline
	}
	left := w.left.Add(int64(-w.Pipeline)) + int64(w.Pipeline)
	return int(min(max(left, 0), int64(w.Pipeline)))
}

func (w *worker) draw(n int) {
	w.ops = w.ops[:0]
	for range n {
		w.ops = append(w.ops, w.work.next())
	}
}

// exchange sends w.ops and reads the replies.
func (w *worker) exchange(each func(int, resp.Value)) error {
	k := w.connection()
	if k == nil {
		return net.ErrClosed
	}
	w.batch = w.batch[:0]
	deadline := time.Now().Add(w.Timeout)
	if !w.Transactions {
		for _, o := range w.ops {
			w.batch = w.work.appendOp(w.batch, o)
		}
		if len(w.Then) == 0 {
			return k.send(w.batch, len(w.ops), deadline, each)
		}
		w.batch = resp.AppendCommand(w.batch, w.Then...)
		return k.send(w.batch, len(w.ops)+1, deadline, func(i int, r resp.Value) {
			if i < len(w.ops) {
				each(i, r)
			} else if failed(r) {
				w.count(code(r), 1)
			}
		})
	}
	w.batch = resp.AppendCommand(w.batch, "MULTI")
	for _, o := range w.ops {
		w.batch = w.work.appendOp(w.batch, o)
	}
	w.batch = resp.AppendCommand(w.batch, "EXEC")
	return k.send(w.batch, len(w.ops)+2, deadline, func(i int, r resp.Value) {
		if i <= len(w.ops) {
			return // OK or QUEUED; otherwise EXEC fails too
		}
		for j := range w.ops {
			if len(r.Elems) == len(w.ops) {
				each(j, r.Elems[j])
			} else {
				each(j, r)
			}
		}
	})
}

func (w *worker) note(o op, r resp.Value, due time.Time) {
	switch {
	case failed(r):
		w.count(code(r), 1)
		if w.firstError == "" {
			w.firstError = fmt.Sprintf("%.*s", maxText, r.Text)
		}
		return
	case o.set:
		w.succeed(w.set, due)
		return
	case r.IsNull() && len(w.Command) == 0:
		w.misses++
	}
	w.succeed(w.get, due)
}

// succeed records the latency of an operation in h, unless that lasts until the reply to Then.
func (w *worker) succeed(h *hdrhistogram.Histogram, due time.Time) {
	if len(w.Then) > 0 {
		w.held = append(w.held, h)
		return
	}
	record(h, time.Since(due))
}

// count adds n failures with this error code. Beyond maxCodes different codes, they count as OTHER.
func (w *worker) count(code string, n int) {
	if _, known := w.errors[code]; !known && len(w.errors) >= maxCodes {
		code = "OTHER"
	}
	w.errors[code] += int64(n)
}

func (w *worker) fail(err error, n int) {
	code := "CONNECTION"
	if errors.Is(err, os.ErrDeadlineExceeded) {
		code = "TIMEOUT"
	}
	w.count(code, n)
}

// reconnect connects to the next reachable server. It gives up after giveUp.
func (w *worker) reconnect(ctx context.Context, giveUp time.Time) error {
	w.drop()
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		w.addr = (w.addr + 1) % len(w.Addrs)
		k, err := connect(ctx, &w.Config, w.Addrs[w.addr])
		if err == nil {
			w.adopt(k)
			w.reconnects++
			return nil
		}
		if time.Now().Add(pause).After(giveUp) {
			return fmt.Errorf("%s: %w", w.Addrs[w.addr], err)
		}
		if !sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

// sleep waits for d. It returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}
