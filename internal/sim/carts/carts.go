// Package carts draws operations on keys that are always writable, and checks what is left of them when all hints are merged:
//
//   - A counter lies between its acknowledged and its attempted increments. No read has shown more than were attempted.
//   - A set has every member that was added, but none that was removed or never added.
//   - Of two values the later one stands, if the second write began more than a tolerance after the first one had ended.
//
// The keys change every few seconds, so that the last writes of many fall into partitions. The simulator and the chaos runs both use
// the package. It is pure, and one goroutine uses a History at a time.
package carts

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// Prefix begins all keys.
const Prefix = "cart:"

// keyLife is how long a key is used.
const keyLife = 6 * time.Second

type outcome uint8

const (
	unknown outcome = iota // under way, or without a reply
	answered
	refused
)

// Op is one command.
type Op struct {
	Args []string

	key          *key
	begun, ended time.Duration
	outcome      outcome
	removal      *Op // of the member that this operation adds
}

// key holds the writes of one key.
type key struct {
	audit  []string // the command that reads it
	writes []*Op
}

// History holds all operations.
type History struct {
	// Done and Unknown count the writes with a reply, and those that may or may not have been applied.
	Done, Unknown int

	tolerance time.Duration
	keys      map[string]*key
	added     []*Op // the members that no operation has removed, oldest first
	serial    int
	wrong     error
}

// New returns an empty history. tolerance is the precision of the times of writes.
func New(tolerance time.Duration) *History {
	return &History{tolerance: tolerance, keys: map[string]*key{}}
}

// Begin draws an operation that begins now.
func (h *History) Begin(chance *rand.Rand, now time.Duration) *Op {
	h.serial++
	name := func(kind string) string { return fmt.Sprintf("%s%s%d.%d", Prefix, kind, now/keyLife, chance.IntN(2)) }
	unique, o := strconv.Itoa(h.serial), &Op{begun: now}
	var audit []string
	switch n := chance.IntN(12); {
	case n < 2:
		o.Args = []string{"GET", name("count")}
		o.key = h.key([]string{"GET", o.Args[1]})
		return o
	case n < 5:
		o.Args = []string{"INCR", name("count")}
		audit = []string{"GET", o.Args[1]}
	case n < 6:
		o.Args = []string{"HINCRBY", name("amounts"), "f", "1"}
		audit = []string{"HGET", o.Args[1], "f"}
	case n < 7 && len(h.added) > 0 && h.before(h.added[0], o):
		o.Args = []string{"SREM", h.added[0].Args[1], h.added[0].Args[2]}
		audit = h.added[0].key.audit
		h.added[0].removal, h.added = o, h.added[1:]
	case n < 10:
		o.Args = []string{"SADD", name("items"), unique}
		audit = []string{"SMEMBERS", o.Args[1]}
	default:
		o.Args = []string{"SET", name("value"), unique}
		audit = []string{"GET", o.Args[1]}
	}
	o.key = h.key(audit)
	o.key.writes = append(o.key.writes, o)
	return o
}

func (h *History) key(audit []string) *key {
	if h.keys[audit[1]] == nil {
		h.keys[audit[1]] = &key{audit: audit}
	}
	return h.keys[audit[1]]
}

// Answered records the reply to an operation, as text; "" stands for nil.
func (h *History) Answered(o *Op, reply string, now time.Duration) {
	o.outcome, o.ended = answered, now
	switch o.Args[0] {
	case "SADD":
		h.added = append(h.added, o)
	case "GET", "INCR", "HINCRBY":
		_, most := o.key.increments()
		if n := number(reply); (n < 0 || n > most) && h.wrong == nil {
			h.wrong = fmt.Errorf("%q has answered %q at %v, after %d attempted increments", o.Args, reply, now, most)
		}
	}
	if o.Args[0] != "GET" {
		h.Done++
	}
}

// Refused records that an operation was not applied.
func (h *History) Refused(o *Op) { o.outcome = refused }

// Lost records that an operation may or may not have been applied.
func (h *History) Lost(*Op) { h.Unknown++ }

// number returns the value of a counter, or -1.
func number(reply string) int {
	n, err := strconv.Atoi(reply)
	if err != nil && reply != "" {
		return -1
	}
	return n
}

// increments returns the number of acknowledged writes, and of those that were not refused.
func (k *key) increments() (least, most int) {
	for _, o := range k.writes {
		if o.outcome == answered {
			least++
		}
		if o.outcome != refused {
			most++
		}
	}
	return least, most
}

// before reports whether a has to take effect before b.
func (h *History) before(a, b *Op) bool {
	return a.outcome == answered && a.ended+h.tolerance < b.begun
}

// Audits returns a read for each key.
func (h *History) Audits() (reads [][]string) {
	for _, name := range slices.Sorted(maps.Keys(h.keys)) {
		reads = append(reads, h.keys[name].audit)
	}
	return reads
}

// Check checks the reply to one of the Audits, which was sent when no hints were left: the members of a set, a value, or nothing. It
// also reports a wrong reply to an earlier operation.
func (h *History) Check(audit, reply []string) error {
	k, value, err := h.keys[audit[1]], "", error(nil)
	if len(reply) > 0 {
		value = reply[0]
	}
	switch {
	case audit[0] == "SMEMBERS":
		err = h.checkMembers(k, reply)
	case len(k.writes) > 0 && k.writes[0].Args[0] == "SET":
		err = h.checkValue(k, value)
	default:
		if least, most := k.increments(); number(value) < least || number(value) > most {
			err = fmt.Errorf("the counter is %q after %d acknowledged and %d attempted increments", value, least, most)
		}
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", audit[1], err)
	}
	return errors.Join(h.wrong, err)
}

func (h *History) checkMembers(k *key, members []string) error {
	explained := 0
	for _, o := range k.writes {
		if o.Args[0] != "SADD" {
			continue
		}
		has, r := slices.Contains(members, o.Args[2]), o.removal
		switch {
		case !has && o.outcome == answered && (r == nil || r.outcome == refused):
			return fmt.Errorf("the member %s is missing, which was added at %v", o.Args[2], o.ended)
		case has && r != nil && r.outcome == answered:
			return fmt.Errorf("the member %s of %v is there, which was removed at %v", o.Args[2], o.ended, r.ended)
		case has && o.outcome != refused:
			explained++
		}
	}
	if explained < len(members) {
		return fmt.Errorf("some of the members %q were refused, or never added", members)
	}
	return nil
}

func (h *History) checkValue(k *key, value string) error {
	i := slices.IndexFunc(k.writes, func(o *Op) bool { return o.Args[2] == value && o.outcome != refused })
	if i < 0 && value != "" {
		return fmt.Errorf("the value %q was refused, or never written", value)
	}
	for _, o := range k.writes {
		switch {
		case o.outcome != answered:
		case i < 0:
			return fmt.Errorf("the key is missing, which was written at %v", o.ended)
		case h.before(k.writes[i], o):
			return fmt.Errorf("the value %s of %v stands, and not %s of %v", value, k.writes[i].ended, o.Args[2], o.begun)
		}
	}
	return nil
}
