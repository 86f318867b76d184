package core

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// The worker evaluates most reads that other nodes send, because that is fastest, and the reads of this node's clients without a lease.
// But a read of a large collection may take seconds, in which the worker would send no heartbeat. So another goroutine evaluates it
// (Config.Background), on a snapshot that the worker takes. The worker only does what precedes and follows the evaluation of every read:
// it confirms that this replica leads, has expired data deleted, and sends the reply.

const (
	// maxLongReads is the number of long reads at the same time, and maxVeryLong that of those which read singleElements. The others wait.
	maxLongReads = 4
	maxVeryLong  = 3
	// maxWaitingReads bounds the long reads that run or wait. Others are refused as busy.
	maxWaitingReads = 1 << 14
	// longElements is the number of elements from which on a collection is large. The worker visits fewer in a fraction of a millisecond.
	longElements = 4096
	// singleElements is the number from which on several replicas do not answer a read (request.Quorum), but the leader alone.
	singleElements = 1 << 17
)

// longReads holds the reads that other goroutines evaluate.
type longReads struct {
	running  int
	veryLong int // of running
	waiting  []*longRead
	// all holds those that run or wait. A node sends a request again after a second, and wants one answer.
	all  map[longReadID]struct{}
	next uint64 // number of the next read of this node's clients
}

type longReadID struct {
	from ident.NodeID
	id   uint64
}

// longRead is the tablet.LongWaiter of a long read.
type longRead struct {
	longReadID
	core   *Core
	tablet *tabletState
	group  *tablet.Group // the replica that reads
	waiter tablet.Waiter
	begun  time.Duration
	due    *tablet.LongRead
	// veryLong is set if it reads at least singleElements.
	veryLong bool
}

// read is like serve for reads, but lets another goroutine evaluate those that may take long. from is the node that asks, and id its
// number for the request.
func (c *Core) read(p *tabletState, known request.Known, from ident.NodeID, id uint64, commands []request.Command, w tablet.Waiter) request.Outcome {
	if c.cfg.Background == nil || p.id == System || p.group == nil || !c.mayTakeLong(p, commands, longElements) {
		return c.serve(p, known, false, 0, statemachine.RequestID{}, commands, w)
	}
	number := longReadID{from, id}
	if _, repeated := c.long.all[number]; repeated {
		return request.Accepted
	}
	if len(c.long.all) >= maxWaitingReads {
		return request.Busy
	}
	// If the request ends before the evaluation, its sender may use the memory of the commands again.
	commands, err := statemachine.DecodeCommands(statemachine.AppendCommands(nil, commands))
	if err != nil {
		return request.Busy
	}
	if c.long.all == nil {
		c.long.all = map[longReadID]struct{}{}
	}
	c.long.all[number] = struct{}{}
	r := &longRead{
		longReadID: number, core: c, tablet: p, group: p.group, waiter: w, begun: c.now.Mono, veryLong: c.mayTakeLong(p, commands, singleElements),
	}
	o := c.serve(p, known, false, 0, statemachine.RequestID{}, commands, r)
	if o != request.Accepted {
		delete(c.long.all, number)
	}
	return o
}

// readLocal is read for a client of this node.
func (c *Core) readLocal(p *tabletState, known request.Known, commands []request.Command, w tablet.Waiter) request.Outcome {
	c.long.next++
	return c.read(p, known, c.self, c.long.next, commands, w)
}

// Due implements tablet.LongWaiter.
func (r *longRead) Due(due *tablet.LongRead) {
	r.due = due
	r.core.long.waiting = append(r.core.long.waiting, r)
	r.core.startLongReads()
}

// Ended implements tablet.Waiter.
func (r *longRead) Ended(o request.Outcome, replies [][]byte) {
	delete(r.core.long.all, r.longReadID)
	r.waiter.Ended(o, replies)
}

// mayTakeLong reports whether commands without a bound on their time read collections with at least so many elements.
func (c *Core) mayTakeLong(p *tabletState, commands []request.Command, elements int64) bool {
	total := int64(0)
	for _, cmd := range commands {
		if cmd.Spec.Flags&command.Nested == 0 {
			total += c.elementsRead(p, cmd.Spec, cmd.Database, cmd.Args, elements)
			continue
		}
		cmd.Spec.EachNested(cmd.Args, func(s *command.Spec, database uint8, args [][]byte) {
			total += 1 + c.elementsRead(p, s, database, args, elements)
		})
	}
	return total >= elements
}

// elementsRead estimates how many elements a command reads, up to enough. 256 bytes count as another element. A command with several
// keys may look up the elements of each in all others. The time of a fast command depends on the number of its arguments, and on the long
// strings that it copies.
func (c *Core) elementsRead(p *tabletState, s *command.Spec, database uint8, args [][]byte, enough int64) int64 {
	switch {
	case s.Flags&command.Internal != 0:
		return 0
	case s.Flags&command.Fast != 0:
		read := int64(len(args))
		s.EachKey(database, args, func(_ uint8, key []byte) bool {
			read += int64(c.heavy.Long.Size(key)) / 256
			return true
		})
		return read
	}
	least := int64(0)
	if s.IsScript() || s.Name == "lcs" { // they may take long on short values
		least = longElements
	}
	lookups, keys, read := int64(0), int64(0), int64(0)
	s.EachKey(database, args, func(database uint8, key []byte) bool {
		stored := record.AppendKey(nil, p.group.Databases().Stored(database), p.group.Layout().Slot(database, key), key)
		b, err := c.store.Get(stored)
		lookups++
		if err != nil {
			return lookups < enough
		}
		keys++
		read += int64(len(b)) / 256
		if r, err := record.Decode(stored, b); err == nil && r.Kind != record.String {
			read += collection.Len(&r) + collection.ElementBytes(&r)/256
		}
		return max(lookups, keys*read) < enough
	})
	return max(lookups, keys*read, least)
}

// startLongReads starts waiting reads, as many as may run.
func (c *Core) startLongReads() {
	for l := &c.long; l.running < maxLongReads; {
		next := slices.IndexFunc(l.waiting, func(r *longRead) bool { return !r.veryLong || l.veryLong < maxVeryLong })
		if next < 0 {
			return
		}
		r := l.waiting[next]
		l.waiting = slices.Delete(l.waiting, next, next+1)
		switch {
		case !c.members.Live(r.from) || c.now.Mono >= r.begun+c.cfg.RequestTimeout: // its client has gone, or got an error
			delete(l.all, r.longReadID)
		case r.tablet.group != r.group:
			r.Ended(request.Unknown, nil)
		case r.due.Begin(c.now.Mono):
			l.count(r, 1)
			c.cfg.Background(func(time.Duration) { r.due.Run() }, func() { c.endLongRead(r) })
		}
	}
}

// count adds n to the number of running reads like r.
func (l *longReads) count(r *longRead, n int) {
	l.running += n
	if r.veryLong {
		l.veryLong += n
	}
}

// endLongRead continues a read after its evaluation.
func (c *Core) endLongRead(r *longRead) {
	c.long.count(r, -1)
	if r.tablet.group == r.group {
		r.due.End(c.now.Mono)
		c.touch(r.tablet) // it may have proposed an entry
	} else {
		r.Ended(request.Unknown, nil) // the replica was replaced
	}
	c.startLongReads()
}
