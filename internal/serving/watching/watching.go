// Package watching executes WATCH at the client's node, and chooses the tablet for EXEC.
//
// WATCH leaves nothing at the leaders. It reads the states of its keys, and the connection keeps them. EXEC sends these states with the queued
// commands as one command (eval.Transaction), whose evaluation compares them. So a watch survives elections, splits and moves.
//
// Concurrency: Keys belong to one connection. The package is pure.
package watching

import (
	"bytes"
	"maps"
	"unsafe"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Keys are the watched keys of a connection, with their states at WATCH. The zero value has none.
type Keys struct {
	list []eval.WatchedKey
	has  map[name]bool
}

type name struct {
	database uint8
	key      string
}

// Len returns the number of the watched keys.
func (w *Keys) Len() int { return len(w.list) }

// Add executes WATCH. It first calls admit once for each key that is not watched yet, and copies the key. After an error of admit or of a
// tablet, no further key is watched.
func (w *Keys) Add(c *fanout.Client, keys [][]byte, admit func(key []byte) error) error {
	var own [][]byte
	added := map[name]bool{}
	for _, key := range keys {
		n := name{c.Database, string(key)}
		if w.has[n] || added[n] {
			continue
		}
		if err := admit(key); err != nil {
			return err
		}
		key = bytes.Clone(key)
		n.key = unsafe.String(unsafe.SliceData(key), len(key)) // nobody changes the key, so one copy suffices
		own, added[n] = append(own, key), true
	}
	list, err := appendStates(w.list, c, own)
	if err != nil {
		return err
	}
	if w.list = list; w.has == nil {
		w.has = added
	} else {
		maps.Copy(w.has, added)
	}
	return nil
}

// appendStates asks the leaders for the states of keys.
func appendStates(list []eval.WatchedKey, c *fanout.Client, keys [][]byte) ([]eval.WatchedKey, error) {
	tokens := c.Rules().WatchTokens
	var layout *slot.Layout // of the requests
	ended := fanout.Aim(c.Host, func(slots *slot.Map) []*request.Request {
		layout = slots.Layout()
		return requests(c, slots, keys, tokens)
	})
	for _, r := range ended {
		asked := r.Commands[0].Args[1:]
		states, err := fanout.Parse(r, func(reply []byte) ([]command.KeyState, error) { return command.ParseWatch(reply, tokens, len(asked)) })
		if err != nil {
			return nil, err
		}
		for i, key := range asked {
			k := eval.WatchedKey{Key: key, Database: c.Database, Token: bytes.Clone(states[i].Token), Version: states[i].Version}
			if !tokens {
				k.Mark = layout.Mark(c.Database, key)
			}
			list = append(list, k)
		}
	}
	return list, nil
}

// requests returns a request for each tablet with some of the keys, and one to the coordinator for those that are moving.
func requests(c *fanout.Client, slots *slot.Map, keys [][]byte, tokens bool) (reqs []*request.Request) {
	of := map[uint32]*request.Request{}
	for _, key := range keys {
		tablet := slots.TabletOf(c.Database, key)
		if slots.Layout().HasTwoPlaces(c.Database, key) {
			tablet = pipeline.Several
		}
		r := of[tablet]
		if r == nil {
			if ask := c.Command(command.Watch(tokens)); tablet == pipeline.Several {
				r = fanout.Coordinated(slots, ask)
			} else {
				r = fanout.AboutKeys(slots, tablet, false, ask)
			}
			of[tablet], reqs = r, append(reqs, r)
		}
		r.Commands[0].Args = append(r.Commands[0].Args, key)
	}
	return reqs
}
