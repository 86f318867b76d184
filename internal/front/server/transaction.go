package server

import (
	"fmt"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/watching"
)

// transaction is the state of a connection between MULTI and EXEC, with its watched keys. exec.go executes it.
type transaction struct {
	executing bool // EXEC executes the commands of the session, which must not wait
	open      bool // since MULTI
	refused   bool // a command could not be queued, so EXEC will discard the transaction
	queue     []queuedCommand
	watched   watching.Keys
	// database is that of the latest valid SELECT in the queue, if selects is set.
	database uint8
	selects  bool
	searches searchOrder

	size         int // memory of the queue and the watched keys, in bytes
	watchedBytes int // the part of size for the watched keys
	// The first copied commands of the queue have memory of their own. The others alias the input buffer.
	copied   int
	reserved int // bytes of Server.input that the session holds for the transaction
}

// queuedCommand is a command between MULTI and EXEC.
type queuedCommand struct {
	entry *entry
	args  [][]byte
	own   bool // the session executes it after the commit
	muted bool // a CLIENT REPLY leaves its element out of the reply to EXEC
}

const (
	// queuedSize and queuedArgSize are the memory that a queued command and each argument take in addition to their bytes.
	queuedSize, queuedArgSize = 64, 24
	// watchedSize is the same for a watched key.
	watchedSize = 128
	// freeTransaction is the size up to which a transaction needs no memory of Server.input.
	freeTransaction = 16 << 10
)

// size is the memory that the command takes.
func (q *queuedCommand) size() int {
	n := queuedSize + queuedArgSize*len(q.args)
	for _, a := range q.args {
		n += len(a)
	}
	return n
}

// selects returns the database of a valid SELECT.
func (q *queuedCommand) selects() (database uint8, ok bool) {
	if q.entry.name != "select" {
		return 0, false
	}
	database, problem := command.ParseDatabase(q.args[1])
	return database, problem == ""
}

func (c *session) multi(_ [][]byte, out []byte) []byte {
	if c.transaction.open {
		return resp.AppendError(out, "ERR MULTI calls can not be nested")
	}
	c.transaction.open = true
	c.queued.Store(0)
	return resp.AppendOK(out)
}

func (c *session) discard(_ [][]byte, out []byte) []byte {
	if !c.transaction.open {
		return resp.AppendError(out, "ERR DISCARD without MULTI")
	}
	c.endTransaction()
	return resp.AppendOK(out)
}

// endTransaction forgets the queue and the watched keys. Their memory counts until keepTransaction, because a request may
// still refer to it.
func (c *session) endTransaction() {
	c.queued.Store(-1)
	c.forgetWatched()
	c.transaction = transaction{reserved: c.transaction.reserved}
}

// queueCommand adds a command to the open transaction, and replies QUEUED or an error.
func (c *session) queueCommand(b *batch, k *call, cmd resp.Command) {
	t, limit := &c.transaction, c.srv.cfg.limits(true).MaxCommand
	q := queuedCommand{entry: k.entry, args: cmd.Args}
	problem := ""
	switch {
	case k.entry.unqueueable:
		problem = "ERR Command not allowed inside a transaction"
	case k.entry.spec.Flags&eval.DenyOOM != 0 && c.srv.backend.OutOfMemory(): // the leader checks again at EXEC
		problem = "OOM command not allowed when used memory > 'maxmemory'."
	case t.size+q.size() > limit:
		problem = fmt.Sprintf("ERR the transaction takes more than %d bytes", limit)
	default:
		problem = t.searches.add(k.entry.spec, cmd.Args)
		k.entry.spec.EachKey(0, cmd.Args, func(_ uint8, key []byte) bool {
			if len(key) > c.srv.cfg.MaxKey && boundsKeys(k.entry.spec) {
				problem = c.srv.cfg.longKey(len(key))
			}
			return problem == ""
		})
	}
	if problem != "" {
		k.rejected = true
		b.inline = resp.AppendError(b.inline, problem)
		return
	}
	k.queued = true
	if n, selects := q.selects(); selects {
		t.database, t.selects = n, true
	}
	b.inline = append(b.inline, "+QUEUED\r\n"...)
	if !t.refused {
		t.queue = append(t.queue, q)
		t.size += q.size()
		c.queued.Store(int64(len(t.queue)))
	}
}

// refuseTransaction makes EXEC discard the open transaction, because a command was refused.
func (c *session) refuseTransaction() {
	t := &c.transaction
	for _, q := range t.queue {
		t.size -= q.size()
	}
	t.refused, t.queue, t.copied = true, nil, 0
}

// keepTransaction prepares the transaction for the end of the input buffer: the session is about to wait for its client. It
// copies the commands that were queued since the last call, and takes or returns memory. It returns false if there is none.
func (c *session) keepTransaction() bool {
	t := &c.transaction
	if t.size == 0 && t.reserved == 0 {
		return true
	}
	if grow := max(t.size-freeTransaction, 0) - t.reserved; grow != 0 {
		if !c.reserve(grow) {
			return false
		}
		t.reserved += grow
	}
	args, size := 0, 0
	for _, q := range t.queue[t.copied:] {
		args += len(q.args)
		for _, a := range q.args {
			size += len(a)
		}
	}
	list, text := make([][]byte, 0, args), make([]byte, 0, size)
	for ; t.copied < len(t.queue); t.copied++ {
		q, first := &t.queue[t.copied], len(list)
		for _, a := range q.args {
			text = append(text, a...)
			list = append(list, text[len(text)-len(a):len(text):len(text)])
		}
		q.args = list[first:len(list):len(list)]
	}
	return true
}

// watch implements WATCH.
func (c *session) watch(args [][]byte, out []byte) []byte {
	t := &c.transaction
	if t.open {
		return resp.AppendError(out, "ERR WATCH inside MULTI is not allowed")
	}
	first, size, limit := t.watched.Len() == 0, 0, c.srv.cfg.limits(true).MaxCommand
	err := t.watched.Add(c.onLoop(), args[1:], func(key []byte) error {
		size += len(key) + watchedSize
		switch {
		case len(key) > c.srv.cfg.MaxKey:
			return fanout.Refusal(c.srv.cfg.longKey(len(key)))
		case t.size+size > limit:
			return fmt.Errorf("ERR the watched keys take more than %d bytes", limit)
		}
		return nil
	})
	if err != nil {
		return c.appendError(out, err)
	}
	if first {
		c.srv.watching.Add(1)
	}
	t.size, t.watchedBytes = t.size+size, t.watchedBytes+size
	return resp.AppendOK(out)
}

func (c *session) unwatch(_ [][]byte, out []byte) []byte {
	c.forgetWatched()
	return resp.AppendOK(out)
}

// forgetWatched forgets the watched keys.
func (c *session) forgetWatched() {
	t := &c.transaction
	if t.watched.Len() == 0 {
		return
	}
	t.size -= t.watchedBytes
	t.watched, t.watchedBytes = watching.Keys{}, 0
	c.srv.watching.Add(-1)
}
