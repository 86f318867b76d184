package core

import (
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/layouts"
)

// The worker evaluates reads that other nodes send, but it also writes, sends heartbeats and runs the ring. So it
// bounds the reply bytes and the scan steps of one turn, and defers the other reads to later turns. Reads may be
// reordered: a client session sends its next read only after the answer to the last one.

const (
	// maxReadBytes is how many bytes of replies one turn sends to other nodes before further reads are deferred.
	maxReadBytes = 8 << 20
	// maxScans is how many scan steps one turn evaluates. Each takes a few milliseconds (command.ScanBound).
	maxScans = 2
	// maxDeferred bounds the deferred reads, and separately the deferred scans.
	maxDeferred = 1 << 14
)

// deferredReads holds the deferred reads of other nodes.
type deferredReads struct {
	reads, scans []deferredRead
	replyBytes   int // reply bytes sent in this turn
	running      bool
}

// deferredRead is one deferred read.
type deferredRead struct {
	from    ident.NodeID
	m       wire.Request
	fetched bool
}

func (ch *deferredReads) waiting() bool { return len(ch.reads)+len(ch.scans) > 0 }

// deferRead defers a read if this turn's budget is used up, and refuses it as busy if too many are deferred. It reports
// whether it did either.
func (c *Core) deferRead(from ident.NodeID, m *wire.Request, commands []request.Command, fetched bool) bool {
	ch := &c.deferred
	list := &ch.reads
	if name := string(commands[0].Args[0]); name == "_scan" || name == layouts.Misplaced {
		list = &ch.scans
	} else if ch.replyBytes <= maxReadBytes {
		return false
	}
	switch {
	case ch.running:
		return false
	case len(*list) >= maxDeferred:
		c.out.Add(from, false, wire.Refusal(m.ID, request.QueueFull))
	default:
		*list = append(*list, deferredRead{from, *m, fetched})
	}
	return true
}

// runDeferred evaluates deferred reads, as many as fit into this turn. Short reads come before scans.
func (c *Core) runDeferred() {
	ch := &c.deferred
	ch.replyBytes = 0
	if !ch.waiting() {
		return
	}
	ch.running = true
	for len(ch.reads) > 0 && ch.replyBytes <= maxReadBytes {
		c.runFirst(&ch.reads)
	}
	for n := 0; len(ch.scans) > 0 && n < maxScans; n++ {
		c.runFirst(&ch.scans)
	}
	ch.running = false
}

// runFirst evaluates the first read of a list.
func (c *Core) runFirst(list *[]deferredRead) {
	first := (*list)[0]
	(*list)[0] = deferredRead{}
	*list = (*list)[1:]
	if len(*list) == 0 {
		*list = nil
	}
	if c.members.Live(first.from) { // a disconnected node no longer waits for the answer
		c.handleRequest(first.from, &first.m, first.fetched)
	}
}
