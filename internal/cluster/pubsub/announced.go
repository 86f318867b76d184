package pubsub

import (
	"fmt"
	"maps"
	"slices"
)

const (
	// maxChannels and maxPatternBytes bound the announcements of one node, so that they fit into a frame: the number of
	// channels, and the length of all patterns.
	maxChannels     = 4 << 20
	maxPatternBytes = 4 << 20
	// maxLog is the number of changes that are kept for nodes that lack them.
	maxLog = 1 << 14
)

// announced holds the subscriptions of this node's clients, as the other nodes know them.
type announced struct {
	channels set[uint64]
	patterns set[string]
	bytes    int // length of all patterns
	// Until format.ShardHashes, a shard channel is also announced by its old hash. old counts these subscriptions, by that hash.
	old       map[uint64]uint32
	newFormat bool
	// number counts the changes, and log holds the latest ones.
	number uint64
	log    []change
}

// set holds the announced channels or patterns. Their order is the same in each run, for the simulator.
type set[K comparable] struct {
	entries map[K]announcement
	list    []K
}

type announcement struct {
	at      uint32 // index in set.list
	clients uint32 // number of subscriptions
	since   uint64 // number of the change that announced it
}

// change is the beginning or the end of an announcement.
type change struct {
	added bool
	// pattern is set for a pattern, and hash for a channel.
	isPattern bool
	pattern   string
	hash      uint64
}

func newAnnounced() announced {
	return announced{channels: newSet[uint64](), patterns: newSet[string](), old: map[uint64]uint32{}}
}

func newSet[K comparable]() set[K] { return set[K]{entries: map[K]announcement{}} }

// add counts one more subscription. If it is the first one, it calls record.
func (s *set[K]) add(k K, record func() uint64) (since uint64) {
	e, ok := s.entries[k]
	if !ok {
		e = announcement{at: uint32(len(s.list)), since: record()}
		s.list = append(s.list, k)
	}
	e.clients++
	s.entries[k] = e
	return e.since
}

// remove counts one subscription less, and reports whether it was the last one.
func (s *set[K]) remove(k K) bool {
	e := s.entries[k]
	e.clients--
	if e.clients > 0 {
		s.entries[k] = e
		return false
	}
	delete(s.entries, k)
	last := len(s.list) - 1
	if int(e.at) != last {
		moved := s.list[last]
		s.list[e.at] = moved
		m := s.entries[moved]
		m.at = e.at
		s.entries[moved] = m
	}
	var zero K
	s.list[last] = zero
	s.list = s.list[:last]
	return true
}

// add adds a subscription and returns the number of the change that announced its topic.
func (a *announced) add(t Topic) uint64 {
	if t.Kind == Pattern {
		return a.patterns.add(t.Name, func() uint64 {
			a.bytes += len(t.Name)
			return a.record(change{added: true, isPattern: true, pattern: t.Name})
		})
	}
	h := t.hash()
	since := a.addChannel(h)
	if old := t.Kind.oldHash(h); old != h && !a.newFormat {
		a.old[old]++
		since = max(since, a.addChannel(old))
	}
	return since
}

func (a *announced) addChannel(hash uint64) uint64 {
	return a.channels.add(hash, func() uint64 { return a.record(change{added: true, hash: hash}) })
}

// remove removes a subscription that was added.
func (a *announced) remove(t Topic) {
	if t.Kind == Pattern {
		if a.patterns.remove(t.Name) {
			a.bytes -= len(t.Name)
			a.record(change{isPattern: true, pattern: t.Name})
		}
		return
	}
	h := t.hash()
	a.removeChannel(h)
	if old := t.Kind.oldHash(h); old != h && a.old[old] > 0 {
		if a.old[old]--; a.old[old] == 0 {
			delete(a.old, old)
		}
		a.removeChannel(old)
	}
}

func (a *announced) removeChannel(hash uint64) {
	if a.channels.remove(hash) {
		a.record(change{hash: hash})
	}
}

// dropOld ends the announcements by old hashes.
func (a *announced) dropOld() {
	for _, hash := range slices.Sorted(maps.Keys(a.old)) {
		for range a.old[hash] {
			a.removeChannel(hash)
		}
	}
	clear(a.old)
}

// clients returns the number of subscriptions to a channel.
func (a *announced) clients(hash uint64) int {
	return int(a.channels.entries[hash].clients - a.old[hash])
}

// full returns an error if a topic cannot be added.
func (a *announced) full(t Topic) error {
	switch {
	case t.Kind == Shard && !a.newFormat && len(a.channels.list)+2 > maxChannels:
		return fmt.Errorf("this node has reached its limit of %d channels: a shard channel counts twice until the format is raised", maxChannels)
	case t.Kind != Pattern && len(a.channels.list) >= maxChannels:
		return fmt.Errorf("the clients of this node have subscribed to %d channels, the most that it can announce to others", maxChannels)
	case t.Kind == Pattern && a.bytes+len(t.Name) > maxPatternBytes:
		return fmt.Errorf("the patterns of this node's clients would take more than %d bytes", maxPatternBytes)
	}
	return nil
}

// record adds a change to the log and returns its number.
func (a *announced) record(c change) uint64 {
	if len(a.log) == maxLog { // drop half of it, so that this is rare
		n := copy(a.log, a.log[maxLog/2:])
		clear(a.log[n:])
		a.log = a.log[:n]
	}
	a.log = append(a.log, c)
	a.number++
	return a.number
}

// since returns the changes after a number. It returns false if the log lacks some of them.
func (a *announced) since(number uint64) ([]change, bool) {
	n := a.number - number
	if n > uint64(len(a.log)) {
		return nil, false
	}
	return a.log[uint64(len(a.log))-n:], true
}
