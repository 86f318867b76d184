package server

import (
	"math/rand/v2"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

// randomAttempts bounds the tablets that one RANDOMKEY asks for a key.
const randomAttempts = 8

// randomKey implements RANDOMKEY. It selects a tablet, each with a probability in proportion to its keys, and asks it
// for a key.
func (c *session) randomKey(_ [][]byte, out []byte) []byte {
	if c.srv.backend.Slots().Len() > 1 { // another session may be counting the keys
		c.task.Leave()
	}
	db, before := c.database.Load(), c.srv.backend.Slots().Layout()
	sizes, fresh := c.srv.recentSizes(db), false
	if c.clusterAware {
		sizes = nil
	}
	for range randomAttempts {
		t := pickTablet(sizes)
		if t == nil {
			if fresh {
				break
			}
			c.task.Leave()
			counts, problem := c.srv.countKeys()
			if problem != "" {
				return resp.AppendError(out, problem)
			}
			sizes, fresh = counts.in(c.srv.tablets(c.clusterAware)).sizes(db), true
			continue
		}
		s := t.slots.First + uint16(rand.IntN(int(t.slots.End-t.slots.First)))
		args := command.RandomKey(command.Cursor(s, rand.Uint64()), rand.IntN(command.RandomSpread))
		slots := c.srv.backend.Slots() // the tablet may have been split since its keys were counted
		r := fanout.About(slots.Range(slots.Tablet(s)), false, c.command(args...))
		if scansInRounds(c.srv.backend) { // a session read of the key must find it, so this node has to know of its move
			r.Layout = slots.Layout().Number()
		}
		c.ask([]*request.Request{r})
		if c.srv.fanout.Divided(r) != nil {
			continue
		}
		reply, problem := fanout.Answer(r)
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		if reply[0] != '_' {
			return append(out, reply...)
		}
		t.keys = 0 // all its keys have expired or were deleted
		if !fresh {
			sizes = nil // a move may have emptied the other tablets, too
		}
	}
	c.task.Leave()
	if c.keysHaveMoved(before) {
		return c.readAllTablets("randomkey", out)
	}
	return resp.AppendNull(out)
}

// tabletSize is the number of keys of one database in a tablet.
type tabletSize struct {
	slots slot.Range
	keys  int64
}

// pickTablet returns a random tablet, each with a probability in proportion to its size, or nil if all are empty.
func pickTablet(sizes []tabletSize) *tabletSize {
	var sum int64
	for i := range sizes {
		sum += sizes[i].keys
	}
	if sum == 0 {
		return nil
	}
	at := rand.Int64N(sum)
	for i := range sizes {
		at -= sizes[i].keys
		if at < 0 {
			return &sizes[i]
		}
	}
	return nil
}

// sizes returns the number of keys of a database in each tablet.
func (k keyCounts) sizes(database uint32) []tabletSize {
	sizes := make([]tabletSize, len(k))
	for i := range k {
		sizes[i] = tabletSize{k[i].slots, k[i].keys[database].keys}
	}
	return sizes
}

// recentSizes returns the number of keys of a database in each tablet, at most keyCountAge old, or nil.
func (s *Server) recentSizes(database uint32) []tabletSize {
	if s.backend.Slots().Len() == 1 {
		return []tabletSize{{slot.All, 1}} // there is nothing to weigh
	}
	s.keys.mu.Lock()
	defer s.keys.mu.Unlock()
	if time.Since(s.keys.at) > keyCountAge {
		return nil
	}
	return s.keys.counts.sizes(database)
}
