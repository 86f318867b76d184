package router

import (
	"cmp"
	"iter"
	"slices"

	"github.com/quorddb/quord/internal/replica/txn"
)

// KeyFilter reports whether a key belongs to some set.
type KeyFilter func(database uint8, key []byte) bool

// way says where a write goes, and what it waits for. Only writes with the same way share a request.
type way uint8

const (
	// direct writes go into the tablet's log at once.
	direct way = iota
	// afterLocks writes wait at the leader until a transaction across tablets has unlocked their keys.
	afterLocks
	// divided and central writes go to the coordinator, which has a kind of batch for each (txn.Divisible).
	divided
	central
)

// part sorts writes by their ways, and yields those of each way. held is the result of Tablets.Held. The writes to a tablet keep the
// order of each key.
func part(writes []queuedWrite, held KeyFilter) iter.Seq[[]queuedWrite] {
	return func(yield func([]queuedWrite) bool) {
		if len(writes) > 1 && chooseWays(writes, held) {
			slices.SortStableFunc(writes, func(a, b queuedWrite) int { return cmp.Compare(a.way, b.way) })
		}
		for rest := writes; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n].way == rest[0].way {
				n++
			}
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// chooseWays sets the way of each write, and reports whether there are several.
func chooseWays(writes []queuedWrite, held KeyFilter) (several bool) {
	waiting := waitingKeys{held: held}
	for i := range writes {
		switch w := &writes[i]; {
		case w.req.Coordinated && txn.Divisible(w.req.Commands):
			w.way = divided
		case w.req.Coordinated:
			w.way = central
		case held != nil && waiting.hasKeyOf(w):
			w.way = afterLocks
			waiting.addKeysOf(w)
		default:
			w.way = direct
		}
		several = several || writes[i].way != writes[0].way
	}
	return several
}

// waitingKeys holds the locked and reserved keys, and the other keys of the writes that wait for them.
type waitingKeys struct {
	held   KeyFilter
	others map[uint32]bool // by txn.Hash
}

func (k *waitingKeys) hasKeyOf(w *queuedWrite) bool {
	free := func(database uint8, key []byte) bool {
		return !k.held(database, key) && (k.others == nil || !k.others[txn.Hash(database, key)])
	}
	for i := range w.req.Commands {
		if !w.req.Commands[i].EachKey(free) {
			return true
		}
	}
	return false
}

func (k *waitingKeys) addKeysOf(w *queuedWrite) {
	if k.others == nil {
		k.others = map[uint32]bool{}
	}
	for i := range w.req.Commands {
		w.req.Commands[i].EachKey(func(database uint8, key []byte) bool {
			k.others[txn.Hash(database, key)] = true
			return true
		})
	}
}
