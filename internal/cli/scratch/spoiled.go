package scratch

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/request"
)

// maxSpoiled bounds the spoiled keys. Beyond it, the replay fails.
const maxSpoiled = 100_000

// These stand for the libraries of functions and for the definitions of the indexes, in the place of the database of a spoiled key.
const (
	Functions = -1
	Indexes   = -2
)

// Spoiled is a key whose value is unknown, because the server has refused one of its changes.
type Spoiled struct {
	Database int // or Functions, or Indexes
	Key      string
	Reason   string
}

func (s Spoiled) String() string {
	switch s.Database {
	case Functions:
		return "the functions: " + s.Reason
	case Indexes:
		return "the indexes: " + s.Reason
	}
	return fmt.Sprintf("key %.100q in database %d: %s", s.Key, s.Database, s.Reason)
}

// spoilage holds the spoiled keys of a replay. A key is sound again once it is deleted or replaced.
type spoilage struct {
	reasons map[place]string
	found   func(Spoiled)
}

type place struct {
	database int
	key      string
}

// Tolerate makes a refused write of Replay spoil its keys, instead of ending the replay. found gets each key when it becomes spoiled.
func (s *spoilage) Tolerate(found func(Spoiled)) { s.reasons, s.found = map[place]string{}, found }

// IsSpoiled reports whether a key is spoiled after EndReplay. The key of Functions and Indexes is empty.
func (s *spoilage) IsSpoiled(database int, key string) bool {
	return s.reasons[place{database, key}] != ""
}

// Spoiled returns the keys that are spoiled after EndReplay, in order.
func (s *spoilage) Spoiled() (all []Spoiled) {
	for p, reason := range s.reasons {
		all = append(all, Spoiled{p.database, p.key, reason})
	}
	slices.SortFunc(all, func(a, b Spoiled) int { return cmp.Or(a.Database-b.Database, strings.Compare(a.Key, b.Key)) })
	return all
}

// noteRefused spoils the keys of a write. It returns an error if the write may concern all keys.
func (s *spoilage) noteRefused(c *request.Command, refusal []byte) error {
	name := c.Args[0]
	var places []place
	for _, key := range c.Spec.Keys(c.Args) {
		places = append(places, place{int(c.Database), string(key)})
	}
	switch c.Spec.Name {
	case "_function":
		name, places = []byte("FUNCTION"), []place{{database: Functions}}
	case "_index":
		name, places = c.Args[1], []place{{database: Indexes}}
	}
	if len(places) == 0 || s.found == nil || len(s.reasons) >= maxSpoiled {
		return fmt.Errorf("replay %.64q: %s", c.Args[:min(len(c.Args), 2)], refusal)
	}
	for _, p := range places {
		s.spoil(p, fmt.Sprintf("%s is refused with %.200q", name, refusal))
	}
	return nil
}

func (s *spoilage) spoil(p place, reason string) {
	if s.reasons[p] == "" {
		s.reasons[p] = reason
		s.found(Spoiled{p.database, p.key, reason})
	}
}

// noteDone follows the spoiled keys through a write that has succeeded. In a history, only RENAME makes one key depend on another.
func (s *spoilage) noteDone(c *request.Command) {
	if len(s.reasons) == 0 {
		return
	}
	database := int(c.Database)
	switch c.Spec.Name {
	case "set", "del":
		for _, key := range c.Spec.Keys(c.Args) {
			delete(s.reasons, place{database, string(key)})
		}
	case "rename":
		from, to := place{database, string(c.Args[1])}, place{database, string(c.Args[2])}
		reason := s.reasons[from]
		delete(s.reasons, from)
		delete(s.reasons, to)
		if reason != "" {
			s.spoil(to, reason)
		}
	case "_clear":
		maps.DeleteFunc(s.reasons, func(p place, _ string) bool { return p.database == database || p.database == Indexes && database == 0 })
	case "_clearall":
		maps.DeleteFunc(s.reasons, func(p place, _ string) bool { return p.database != Functions })
	case "_swap":
		one, _ := strconv.Atoi(string(c.Args[1])) // the write has accepted them
		other, _ := strconv.Atoi(string(c.Args[2]))
		s.swap(one, other)
	case "_function":
		if bytes.EqualFold(c.Args[1], []byte("flush")) {
			delete(s.reasons, place{database: Functions})
		}
	}
}

func (s *spoilage) swap(one, other int) {
	swapped := make(map[place]string, len(s.reasons))
	for p, reason := range s.reasons {
		switch p.database {
		case one:
			p.database = other
		case other:
			p.database = one
		}
		swapped[p] = reason
	}
	s.reasons = swapped
}
