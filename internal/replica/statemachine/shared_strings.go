package statemachine

import (
	"container/list"
	"sync"
	"unsafe"
	"weak"

	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
)

// SharedStrings lets all readers of a string with pieces use one copy of it. It keeps the copies that were read last. It also finds most
// others, as long as a reader keeps them in memory. That depends on the garbage collector, so a simulation must not use it.
// Several goroutines may use it. The zero value is ready to use, and keeps no copy alive.
type SharedStrings struct {
	// Bytes bounds the kept copies. It must not change after the first use.
	Bytes int

	mu     sync.Mutex
	lent   [256]lentString // by the hash of the key
	kept   map[stringKey]*list.Element
	recent list.List // of *keptString, the latest read first
	bytes  int
}

// Sharing is the access of one replica to the SharedStrings of its node. The zero value shares nothing.
type Sharing struct {
	Strings *SharedStrings
	Tablet  uint32
	// Generation changes before the replica's data is deleted or replaced. A copy that was made meanwhile may lack pieces, and after a
	// recovery the same version may stand for another value. So the copies of earlier generations are never used again.
	Generation uint64
}

// stringKey identifies a key. Two keys with the same hash only displace each other, because their elements differ.
type stringKey struct {
	hash uint64
	db   record.Database
}

// stringName identifies one value of a key.
type stringName struct {
	stringKey
	replica  Sharing
	version  uint64
	elements record.Elements
}

type keptString struct {
	name  stringName
	value []byte
}

type lentString struct {
	name   stringName
	first  weak.Pointer[byte]
	length int
}

// keeps reports whether a copy of some bytes is kept. A longer one would displace most others.
func (s *SharedStrings) keeps(bytes int) bool { return bytes <= s.Bytes/2 }

func (s *SharedStrings) find(name stringName) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.kept[name.stringKey]; e != nil && keptAt(e).name == name {
		s.recent.MoveToFront(e)
		return keptAt(e).value
	}
	at := &s.lent[name.hash%uint64(len(s.lent))]
	if first := at.first.Value(); first != nil && at.name == name {
		return unsafe.Slice(first, at.length)
	}
	return nil
}

// add adds a copy in place of any other one of its key.
func (s *SharedStrings) add(name stringName, value []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lent[name.hash%uint64(len(s.lent))] = lentString{name, weak.Make(&value[0]), len(value)}
	if e := s.kept[name.stringKey]; e != nil {
		s.drop(e)
	}
	if !s.keeps(len(value)) {
		return
	}
	if s.kept == nil {
		s.kept = map[stringKey]*list.Element{}
	}
	s.kept[name.stringKey] = s.recent.PushFront(&keptString{name, value})
	s.bytes += cap(value)
	for s.bytes > s.Bytes {
		s.drop(s.recent.Back())
	}
}

func (s *SharedStrings) drop(e *list.Element) {
	k := keptAt(e)
	s.recent.Remove(e)
	delete(s.kept, k.name.stringKey)
	s.bytes -= cap(k.value)
}

func keptAt(e *list.Element) *keptString { return e.Value.(*keptString) }

// sharedBytesPerWork is how many bytes of a shared copy are counted or copied for one unit of work.
const sharedBytesPerWork = 8

// Share implements eval.Sharer.
func (v *readView) Share(key []byte, r record.Record, read func() []byte) []byte {
	s := v.r.Shared.Strings
	if s == nil || v.copies || v.locked {
		return nil
	}
	if !v.r.Lend && !s.keeps(longstring.Len(&r)) { // the reply would be a second copy
		return nil
	}
	name := stringName{stringKey{record.HashOf(key), v.db}, v.r.Shared, r.Version, r.Elements}
	value := s.find(name)
	if value == nil {
		value = read()
		s.add(name, value)
		return value
	}
	v.r.Known.notePieces(key, len(value))
	v.read += len(value) // the bound holds whether there is a copy or not
	v.CountRead(0)
	v.Spend(len(value) / sharedBytesPerWork)
	return value
}
