package statemachine

import (
	"sync"
	"unsafe"
	"weak"

	"github.com/quorddb/quord/internal/redis/record"
)

// SharedStrings lets all readers of a string with pieces use one copy of it, as long as one of them keeps it in memory. It keeps no
// string alive itself. What it holds depends on the garbage collector, so a simulation must not use it. Several goroutines may use it.
// The zero value is ready to use.
type SharedStrings struct {
	mu      sync.Mutex
	strings [256]sharedString // guarded by mu; by the hash of the key
}

type sharedString struct {
	name   stringName
	first  weak.Pointer[byte]
	length int
}

// stringName identifies one value of a key.
type stringName struct {
	hash, version uint64
	db            record.Database
	elements      record.Elements
}

func (s *SharedStrings) find(name stringName) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := &s.strings[name.hash%uint64(len(s.strings))]
	if first := at.first.Value(); first != nil && at.name == name {
		return unsafe.Slice(first, at.length)
	}
	return nil
}

func (s *SharedStrings) add(name stringName, value []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.strings[name.hash%uint64(len(s.strings))] = sharedString{name, weak.Make(&value[0]), len(value)}
}

// Share implements command.Sharer.
func (v *readView) Share(key []byte, r record.Record, read func() []byte) []byte {
	if v.r.Shared == nil || v.copies {
		return nil
	}
	name := stringName{record.HashOf(key), r.Version, v.db, r.Elements}
	value := v.r.Shared.find(name)
	if value == nil {
		value = read()
		v.r.Shared.add(name, value)
	}
	return value
}
