// Package cursors keeps the results of FT.AGGREGATE that clients read in pieces.
//
// A cursor belongs to a user, ends with that user's rights, and lives on the node that has made it. Its result is complete from the
// beginning, so later writes do not change it. Cursors have memory of their own: in that of the replies, idle ones would block other
// clients.
//
// Concurrency: Any goroutine may use a Table. Its lock is a leaf.
package cursors

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync"
	"time"
)

const (
	// MaxCursors bounds the cursors of a node.
	MaxCursors = 4096
	// A reply takes no further row once it has pieceBytes, even below its COUNT.
	pieceBytes = 4 << 20
	// idBits keeps an id exact as a number of JavaScript. Ids are random, so those of different nodes differ.
	idBits = 52
)

// Result is the rows of a cursor. It is an *ft.Result.
type Result interface {
	AppendNext(out []byte, resp3 bool, count, maxBytes int, id uint64) (reply []byte, more bool)
	Bytes() int
}

// Owner is the user of a cursor.
type Owner struct {
	Name string
	// Allowed reports whether the user may still see the rows. Any goroutine may call it.
	Allowed func() bool
}

// Table holds the cursors of a node.
type Table struct {
	limit int

	mu    sync.Mutex
	open  map[uint64]*cursor
	bytes int
}

type cursor struct {
	owner Owner
	bytes int
	idle  time.Duration
	timer *time.Timer

	mu     sync.Mutex // taken before that of the Table
	result Result
	count  int
}

// New returns a Table whose results may take limit bytes.
func New(limit int) *Table { return &Table{limit: limit, open: map[uint64]*cursor{}} }

// Open appends the first count rows of a result, and keeps the others for a user until they have been idle for a time.
func (t *Table) Open(out []byte, resp3 bool, owner Owner, result Result, count int, idle time.Duration) ([]byte, error) {
	var random [8]byte
	_, _ = rand.Read(random[:]) // it never fails
	id := binary.BigEndian.Uint64(random[:])>>(64-idBits) | 1
	reply, more := result.AppendNext(out, resp3, count, pieceBytes, id)
	if !more {
		return reply, nil
	}
	c := &cursor{owner: owner, bytes: result.Bytes(), idle: idle, result: result, count: count}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.open) >= MaxCursors || t.bytes+c.bytes > t.limit {
		return out, fmt.Errorf("OOM a cursor needs %d bytes, and the %d cursors of this node have %d of their %d: read them to their end, or use FT.CURSOR DEL",
			c.bytes, len(t.open), t.bytes, t.limit)
	}
	t.open[id], t.bytes = c, t.bytes+c.bytes
	c.timer = time.AfterFunc(idle, func() { t.Delete(owner.Name, id) })
	return reply, nil
}

// Read appends the next rows of a cursor: count, or as many as the last time if that is 0. It returns false if the user has no such cursor.
func (t *Table) Read(out []byte, resp3 bool, user string, id uint64, count int) (reply []byte, found bool) {
	c := t.find(user, id)
	if c == nil {
		return out, false
	}
	if !c.owner.Allowed() {
		t.Delete(user, id)
		return out, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if count > 0 {
		c.count = count
	}
	reply, more := c.result.AppendNext(out, resp3, c.count, pieceBytes, id)
	if more {
		c.timer.Reset(c.idle)
	} else {
		t.Delete(user, id)
	}
	return reply, true
}

func (t *Table) find(user string, id uint64) *cursor {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.open[id]; c != nil && c.owner.Name == user {
		return c
	}
	return nil
}

// Delete removes a cursor, and reports whether the user had it.
func (t *Table) Delete(user string, id uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.open[id]
	if c == nil || c.owner.Name != user {
		return false
	}
	c.timer.Stop()
	delete(t.open, id)
	t.bytes -= c.bytes
	return true
}

// Usage is the number and the memory of the open cursors, with their limits.
type Usage struct{ Open, MaxOpen, Bytes, MaxBytes int }

// Usage returns the present usage.
func (t *Table) Usage() Usage {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Usage{len(t.open), MaxCursors, t.bytes, t.limit}
}

// Close removes all cursors.
func (t *Table) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.open {
		c.timer.Stop()
	}
	clear(t.open)
	t.bytes = 0
}
