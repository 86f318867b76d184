package scratch

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/types/json"
)

const (
	// The commands of a replay are executed together when they have this number or size.
	maxQueued      = 256
	maxQueuedBytes = 1 << 20
	// replayBytes is bufferBytes for a replay, which changes the same keys again and again.
	replayBytes = 64 << 20
	// replayMemory bounds what one write of a replay reads or changes. It exceeds the limits of a cluster, whose history has one RESTORE for a
	// stream that was stored in many parts. That may have 128 MiB of entries, each of which counts 128 bytes more.
	replayMemory = 8 << 30
)

// OpenForReplay is like Open. The server takes more memory, and is faster at writes to many keys.
func OpenForReplay() (*Server, error) { return open(replayBytes, replayBytes) }

// Replay executes a write from a cluster's history, now or in a later call. It keeps the arguments. An error reply to any such write is an
// error, because the cluster has accepted it, but see Tolerate.
func (s *Server) Replay(database uint8, args [][]byte) error {
	c := request.NewCommand(args...)
	if c.Spec != nil && c.Spec.First == 0 { // a node has its own commands for those without keys
		if own := translate(append([][]byte{}, args...)); own != nil {
			c = request.NewCommand(own...)
		}
	}
	if c.Spec == nil || c.Spec.Eval == nil || !c.Spec.IsWrite() || !c.Spec.CheckArity(len(c.Args)) {
		return fmt.Errorf("replay %.64q: this version has no such write; is a newer version of Quord needed?", args[0])
	}
	c.Database, c.Spec = database, forgetting(json.AsRecorded(c.Spec))
	if at, timed := deliveryTime(&c); timed {
		if err := s.EndReplay(); err != nil {
			return err
		}
		return s.replay([]request.Command{c}, at)
	}
	s.queue = append(s.queue, c)
	for _, word := range args {
		s.queued += len(word)
	}
	if len(s.queue) < maxQueued && s.queued < maxQueuedBytes {
		return nil
	}
	return s.EndReplay()
}

// EndReplay executes the writes that Replay has kept. Ask needs that.
func (s *Server) EndReplay() error {
	queue := s.queue
	if s.queue, s.queued = make([]request.Command, 0, len(queue)), 0; len(queue) == 0 {
		return nil
	}
	return s.replay(queue, epoch)
}

// replay executes writes in order. An entry ends early after much work, and then the next one takes the rest.
func (s *Server) replay(commands []request.Command, now int64) error {
	for len(commands) > 0 {
		replies, err := s.apply(commands, now, replayMemory)
		if err != nil {
			return s.explain(err)
		}
		if len(replies) == 0 {
			return fmt.Errorf("replay %.64q: it was not executed", commands[0].Args[0])
		}
		for i, reply := range replies {
			if len(reply) <= 2 || reply[0] != '-' {
				s.noteDone(&commands[i])
			} else if err := s.noteRefused(&commands[i], reply[1:len(reply)-2]); err != nil {
				return err
			}
		}
		commands = commands[len(replies):]
	}
	return nil
}

// Page returns the keys, libraries and indexes from a cursor on, about a MiB, as items of a backup for a cluster of some format.
func (s *Server) Page(at parts.Cursor, f format.Number) (items []byte, next parts.Cursor, err error) {
	if err := s.EndReplay(); err != nil {
		return nil, at, err
	}
	if err = s.flush(); err == nil {
		s.state.Time = epoch
		frozen := s.applier.Freeze()
		frozen.Format = max(f, format.Oldest)
		items, next, err = frozen.Page(s.store, at, nil)
	}
	if err != nil {
		return nil, at, s.explain(err)
	}
	return items, next, nil
}
