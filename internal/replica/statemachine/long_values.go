package statemachine

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/worklog"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/zeebo/xxh3"
)

const (
	// longValue is the minimum size in bytes of a long value.
	longValue = 64 << 10
	// longSlots is the number of long values with a remembered size.
	longSlots = 4096
)

// LongValues remembers the sizes of recently read or written long values, and the work of slow commands and scripts. A node uses it
// before it proposes a short command to estimate how many megabytes each replica would read or write for it. The estimates are best
// effort: a restart clears them, and keys with the same hash slot displace each other. Several goroutines may use it. The zero value is
// ready to use.
type LongValues struct {
	slots atomic.Pointer[longSizes] // nil until the first long value
	// Scripts remembers the work of scripts.
	Scripts SlowScripts
	// Running holds the settings for scripts.
	Running RunningScripts
	// Result holds the latest result that is too long for the store.
	Result LongResult
	// Collections remembers the largest collections.
	Collections LargeCollections
	// Work has the latest commands that were much work.
	Work worklog.Log
}

// longSizes holds sizes by the hashes of the keys, the lengths of strings with pieces by the inverted hashes, and the work of slow
// commands by the hashes of their names and keys. An entry has the upper half of the hash, and the size below it.
type longSizes [longSlots]atomic.Uint64

const sizeMask = 1<<32 - 1

// note records that the value of key has size bytes.
func (l *LongValues) note(key []byte, size int) {
	if l != nil && (size >= longValue || l.slots.Load() != nil) {
		l.remember(record.HashOf(key), size, longValue)
	}
}

// noteRecord records the size of the record of key, and the length of its string if that has pieces.
func (l *LongValues) noteRecord(key []byte, r *record.Record) {
	l.note(key, len(r.Value))
	length := 0
	if longstring.HasPieces(r) {
		length = longstring.Len(r)
	}
	l.notePieces(key, length)
}

// notePieces records that the string of key has pieces with a total length.
func (l *LongValues) notePieces(key []byte, length int) {
	if l != nil && (length >= longValue || l.slots.Load() != nil) {
		l.remember(^record.HashOf(key), length, longValue)
	}
}

// slowCommand is the work from which a command counts as slow, in about nanoseconds.
const slowCommand = 256 << 10

// noteWork records the work of a command that is not a script.
func (l *LongValues) noteWork(cmd *request.Command, work int) {
	if l == nil || cmd.Spec == nil || cmd.Spec.Flags&eval.Fast != 0 || cmd.Spec.IsScript() || work < slowCommand && l.slots.Load() == nil {
		return
	}
	cmd.EachKey(func(_ uint8, key []byte) bool {
		l.remember(workHash(cmd.Spec, key), work, slowCommand)
		return true
	})
}

// workHash returns the hash under which the work of a command on key is remembered.
func workHash(spec *eval.Spec, key []byte) uint64 {
	return record.HashOf(key) ^ xxh3.HashString(spec.FullName())
}

// remember stores a size, or replaces an earlier one with this hash if the size is below least.
func (l *LongValues) remember(hash uint64, size, least int) {
	if l.slots.Load() == nil {
		l.slots.CompareAndSwap(nil, new(longSizes))
	}
	if s := &l.slots.Load()[hash%longSlots]; size >= least || s.Load()&^sizeMask == hash&^sizeMask {
		s.Store(hash&^sizeMask | uint64(min(size, sizeMask)))
	}
}

// SizeFor returns the last known size of the part of the value of key that a command reads, or 0 if it is short or unknown.
func (l *LongValues) SizeFor(s *eval.Spec, key []byte) int {
	hash := record.HashOf(key)
	if s.WholeStrings {
		return l.find(hash) + l.find(^hash)
	}
	return l.find(hash)
}

func (l *LongValues) find(hash uint64) int {
	slots := l.slots.Load()
	if slots == nil {
		return 0
	}
	if s := slots[hash%longSlots].Load(); s&^sizeMask == hash&^sizeMask {
		return int(s & sizeMask)
	}
	return 0
}

// maxWeight is the maximum result of Weight: about as much as one entry may change, including its last command.
const maxWeight = 64 << 20

// A command with more than manyArguments arguments costs another keyWeight bytes for each of its keys, and kv.OpCost for each other
// argument, which may be an element to write.
const (
	manyArguments = 128
	keyWeight     = 512
)

// Weight estimates how many bytes each replica reads and writes to apply the commands in a format. Commands on many keys count
// extra.
func (l *LongValues) Weight(commands []request.Command, f format.Number) int {
	weight := 0
	for _, cmd := range commands {
		for _, arg := range cmd.Args {
			weight += len(arg)
		}
		if len(cmd.Args) > manyArguments {
			weight += argumentWeight(cmd)
		}
		weight += cmd.Reach(f)
		if l.slots.Load() != nil && cmd.Enclosed == 0 { // a long read is skipped
			weight += l.sizes(cmd)
		}
		if l.Scripts.known.Load() && cmd.Spec != nil {
			cmd.EachScript(func(name []byte) { weight += l.Scripts.workOf(name) })
		}
		if weight > maxWeight {
			return maxWeight
		}
	}
	return weight
}

// argumentWeight returns the weight of the arguments of a command without their bytes.
func argumentWeight(cmd request.Command) int {
	keys := len(cmd.Args)
	if cmd.Spec != nil {
		keys = 0
		cmd.EachKey(func(uint8, []byte) bool { keys++; return true })
	}
	return keys*keyWeight + max(0, len(cmd.Args)-keys)*kv.OpCost
}

// sizes returns the total known size of the values of a command's keys, and the work of the command with one of them.
func (l *LongValues) sizes(cmd request.Command) int {
	if cmd.Spec == nil {
		return 0
	}
	size, work := 0, 0
	cmd.EachKey(func(_ uint8, key []byte) bool {
		size += l.SizeFor(cmd.Spec, key)
		if cmd.Spec.Flags&eval.Fast == 0 {
			work = max(work, l.find(workHash(cmd.Spec, key)))
		}
		return true
	})
	return size + work
}
