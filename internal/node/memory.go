package node

import (
	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/residence"
	"github.com/quorddb/quord/internal/storage/store"
)

// The resident memory of a node is at most 1.25 times --memory plus 64 MB, plus twice what its search indexes take. The caches have fixed
// shares of --memory, and the garbage collector keeps the heap within the rest of that bound (HeapLimit).

// cacheShares holds the shares of --memory in bytes.
type cacheShares struct {
	blocks   int64 // Pebble's block cache
	memTable int64 // each of Pebble's four memtables
	values   int64 // the store's cache of values
	pages    int64 // the pages of collections that change often
	strings  int64 // the copies of long strings that were read
	accesses int64 // the table for the policies LRU and LFU, while one is set
	due      int64 // the keys that expire soon, in the tablets that the node leads
	// journal and changes are the sizes of the journal and of the changes in memory that trigger a checkpoint. Writes wait at three times
	// as much. Larger checkpoints mean fewer compactions.
	journal, changes int64
}

const (
	// maxJournalBytes bounds the size of the journal that is replayed after a crash, unless the store has many residents.
	maxJournalBytes = 128 << 20
	// minChangesBytes holds also where the caches are halved (cacheMemory). Smaller checkpoints would make short writes much costlier.
	// With larger ones, a flood of long values would exceed the heap's limit in a container of 128 MiB.
	minChangesBytes = 6 << 20
	// maxChangesBytes bounds the time of a checkpoint.
	maxChangesBytes = 384 << 20
	// maxMemTableBytes bounds a memtable of Pebble. A checkpoint that is larger than half of it needs none.
	maxMemTableBytes = 1 << 20
	// runtimeBytes is the part of the heap's limit that does not grow with --memory.
	runtimeBytes = 24 << 20
	// shardFactor is the heap allowed for each byte of the indexes. A compaction copies up to half of a shard, and as much is left for
	// garbage. A split copies a whole shard.
	shardFactor = 2
)

func sharesOf(memory config.Size) cacheShares {
	m := int64(memory)
	return cacheShares{blocks: m/4 - m/32, strings: m / 32, memTable: maxMemTableBytes, values: m / 4, pages: m / 16, accesses: m / 32, due: m / 32, journal: min(m/8, maxJournalBytes), changes: min(max(m/8, minChangesBytes), maxChangesBytes)}
}

// cacheMemory returns the memory of which the caches get their shares. It is --memory, unless the machine would have no room left for the
// largest write, as with the least --memory in a container of 128 MiB.
func cacheMemory(cfg *config.Serve) config.Size {
	const beside, least = 96 * config.MiB, config.MinMemory / 2
	if cfg.Machine == 0 {
		return cfg.Memory
	}
	return min(cfg.Memory, max(cfg.Machine-beside, least))
}

// leastForResidents is the least cache of values with residents. A smaller one has so few keys of each slot that its leaves would be half empty.
var leastForResidents int64 = 192 << 20

// residence returns store.Config.Residence.
func (s cacheShares) residence() func(first byte) residence.Kind {
	if s.values < leastForResidents {
		return nil
	}
	return statemachine.Residence
}

// compactionsFor returns how many compactions may run at once: one for every second processor, as far as the memory allows, and at least two.
func compactionsFor(processors int, memory config.Size) int {
	const memoryForEach = 256 << 20 // its buffers take a small part of that
	return max(min(processors/2, int(memory/memoryForEach)), 2)
}

// HeapLimit returns the limit for the memory of Go's runtime in a node with this --memory, whose indexes take searchBytes. The collector
// exceeds it a little at times, and so does malloc with the block cache.
func HeapLimit(memory config.Size, searchBytes int64) int64 {
	limit := int64(memory) + int64(memory)/8 + runtimeBytes + shardFactor*searchBytes
	if !store.CacheInHeap {
		limit -= sharesOf(memory).blocks
	}
	return limit
}

// commandFactor is the memory that a node needs at worst for a command, as a multiple of eval.MemoryLimit: a script has so much for its
// values, for its changes and for a reply, and the store and the stored result copy them. Only one of the lanes applies such a
// command at a time (tablet.Lanes).
const commandFactor = 6

// commandMemory returns the registry.Joiner.CommandMemory of a node. It ignores --search-memory, which a cluster without indexes never uses.
func commandMemory(cfg *config.Serve) uint32 {
	bytes := max((cfg.Machine-cfg.Memory)/commandFactor, eval.MinMemory)
	if cfg.Machine == 0 || bytes >= eval.MaxMemory {
		return 0
	}
	return uint32(bytes / config.MiB)
}

// clientRoom holds the bytes that all clients of a node share.
type clientRoom struct {
	// buffers bounds the unread replies. The pipelines whose clients do not read yet have the same bound.
	buffers int64
	// commands is for the commands that arrive or are under way. The node holds many copies of them, so together they get no more than the
	// largest write that it survives.
	commands int64
	// command bounds a single command, which may be a message or a read. 0 leaves it to --max-value.
	command int
}

func clientRoomOf(cfg *config.Serve) (r clientRoom) {
	r.buffers = max(int64(cfg.Memory)/8, 2*int64(cfg.MaxValue))
	if cfg.Machine > 0 {
		r.buffers, r.command = min(r.buffers, int64(cfg.Machine)/4), int(cfg.Machine/commandFactor)
	}
	r.commands = r.buffers
	if mib := commandMemory(cfg); mib > 0 {
		r.commands = min(r.commands, int64(eval.MostArguments(int(mib)<<20)))
	}
	return r
}
