// Package worklog tells the node of a client how much work its commands were, wherever they were evaluated.
//
// Nearly all commands are little work, and must not pay for that knowledge. So no request or reply has a field for it. The evaluation
// notes the few commands with much work in the Log of its node, under a hash of their first arguments. A node that answers another one
// sends the entries of the request's commands before the reply (wire.Work), and the receiver adds them to its own Log. A session reads
// the count of the Log before and after its commands, and looks for them only if that has changed.
//
// The result is for reports alone. It lacks a command whose entry was overwritten, or whose request a third node has forwarded. Equal
// commands that are under way at the same time all get the largest work among them.
//
// Work is that of eval.View.Spend: about a nanosecond. Any goroutine may use a Log. The package is pure.
package worklog

import (
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

const (
	// Least is the work from which a command is noted. So a processor notes at most 4,000 a second.
	Least = 256 << 10
	// kept is the number of entries in a Log.
	kept = 256
	// A Hash covers the first hashedBytes of the first hashedArgs arguments.
	hashedArgs, hashedBytes = 5, 256
)

// Hash identifies a command on every node.
type Hash uint64

// HashOf returns the Hash of a command's name and arguments.
func HashOf(args [][]byte) Hash {
	sum := uint64(len(args))
	for _, arg := range args[:min(len(args), hashedArgs)] {
		sum = sum*0x9e3779b97f4a7c15 + record.HashOf(arg[:min(len(arg), hashedBytes)]) + uint64(len(arg))
	}
	return Hash(sum)
}

// Entry is the work of one evaluation of a command.
type Entry struct {
	Command Hash
	Work    int64
}

// Noter is an eval.View that has a Log. A transaction tells it of its commands.
type Noter interface {
	NoteWork(c *eval.Command, work int)
}

// Log holds the latest entries. The zero value is ready to use, and a nil Log stays empty.
type Log struct {
	count atomic.Uint64 // changed under mu

	mu      sync.Mutex
	entries [kept]Entry
}

// Note adds an entry for a command if that was much work.
func (l *Log) Note(c *eval.Command, work int) {
	if work >= Least && l != nil {
		l.Add(Entry{HashOf(c.Args), int64(work)})
	}
}

// Add adds an entry.
func (l *Log) Add(e Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries[l.count.Load()%kept] = e
	l.count.Add(1)
}

// Count returns the number of entries that were ever added.
func (l *Log) Count() uint64 {
	if l == nil {
		return 0
	}
	return l.count.Load()
}

// AppendSince appends the entries that have followed a result of Count, as far as they are kept.
func (l *Log) AppendSince(dst Entries, count uint64) Entries {
	if l.Count() == count {
		return dst
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	end := l.count.Load()
	for i := max(count, end-min(end, kept)); i < end; i++ {
		dst = append(dst, l.entries[i%kept])
	}
	return dst
}

// Entries is a part of a Log.
type Entries []Entry

// Work returns the largest work of a command, or 0. A node may have evaluated it more than once, or have heard of it too.
func (all Entries) Work(command Hash) (work int64) {
	for _, e := range all {
		if e.Command == command {
			work = max(work, e.Work)
		}
	}
	return work
}

// Find returns the work of a command. It calls found with the entry of the command, and with those of the commands within it if it is a
// transaction. found may be nil.
func (all Entries) Find(c *eval.Command, found func(Entry)) int64 {
	one := func(c *eval.Command) int64 {
		e := Entry{Command: HashOf(c.Args)}
		if e.Work = all.Work(e.Command); e.Work > 0 && found != nil {
			found(e)
		}
		return e.Work
	}
	whole, parts := one(c), int64(0)
	if c.Spec != nil && c.Spec.Flags&eval.Nested != 0 { // one that is divided among tablets is not evaluated as a whole
		t, _ := c.Transaction() // a damaged one is empty
		for i := range t.Commands {
			parts += one(&t.Commands[i])
		}
	}
	return max(whole, parts)
}
