package statemachine

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/pages"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/recorder"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/deletions"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Machine executes commands on the state behind a log. Its results depend only on the entry and the state, so all
// replicas compute the same.
type Machine interface {
	// Apply executes the commands of one write and returns their replies in RESP3. The machine does not touch the
	// replies again. Apply may stop early, after a command that exceeds the bounds on changes or replies; the
	// commands without a reply then have no effect. The bytes of the commands stay valid until Applier.Flush.
	Apply(m *ApplyContext, commands []request.Command) [][]byte
	// FindCorruption returns the corruption that a write with these commands would run into, or nil.
	FindCorruption(state kv.Reader, databases DatabaseOrder, commands []request.Command) error
	// Expire deletes the given keys that have expired and returns their number. If some expired data may be left, because
	// one entry deletes a limited amount, it sets ApplyContext.MoreExpired.
	Expire(m *ApplyContext, keys KeyList) int
	// Read executes read commands and appends their replies to replies; it may reuse the spare capacity of replies.
	// It may stop early if the replies are long. expired lists the keys that Read found expired: the caller must not
	// send the replies until a log entry has deleted these keys.
	Read(r *ReadContext, commands []request.Command, replies [][]byte) (out [][]byte, expired KeyList)
	// FindExpired returns about limit keys whose entries in the expiry index are due, and updates s. It may stop after a part of the slots.
	// If the entry of a key stays in the index, a later call returns the key again. The caller must not modify the keys.
	FindExpired(r *ReadContext, s *ExpirySchedule, limit int) (keys KeyList, err error)
	// Ranges returns the key ranges of the machine's state, as [lower, upper) pairs.
	Ranges() [][2][]byte
	// Reload tells the machine that a snapshot has replaced its whole state.
	Reload(r kv.Reader) error
}

// ApplyContext is the context in which one entry is applied. The machine updates Databases, Sizes, Expiries and
// CorruptCount.
type ApplyContext struct {
	// Tx shows the state after all earlier entries, and takes the changes.
	Tx *Tx
	// Index is the log index of the entry, and the version of the records that it writes.
	Index uint64
	// Time is the tablet time in milliseconds since 1970. Seed feeds the random choices of commands.
	Time   int64
	Seed   uint64
	micros int64 // that of State
	// MaxValue is the maximum size of a value in bytes.
	MaxValue int
	// Format is that of the State.
	Format format.Number
	// Locks are those of the State. A command that uses a locked key has no effect, and Apply stops before it.
	Locks *txn.Locks
	// Full and Keyspaces are those of the entry.
	Full      bool
	Keyspaces *quota.Marks
	// Databases and Sizes are those of State.
	Databases DatabaseOrder
	Sizes
	upper       upperCount
	role        role.Role    // that of State
	kept        []KeptSlot   // that of State, changed in place
	keptChanges []keptChange // of this entry
	hints       *hintState   // that of State, changed in place; nil outside the log
	tally       *quota.Tally // that of State, changed in place
	// history records the changes of keys. It is nil while history is off.
	history *recorder.Recorder
	// deleted lists the deletions of this entry, and swapped the databases that it has exchanged.
	deleted []deletions.ID
	swapped swappedDatabases
	// Removed, Swaps and Collections are those of State.
	Removed     uint64
	Swaps       *Swaps
	Collections uint64
	// Expiries tells when keys expire; it may be nil. The effect of the entry must not depend on it.
	Expiries *ExpirySchedule
	// OnlyReplica is set if no other replica applies the entry. A command that runs into a damaged record is then refused,
	// and CorruptCount counts these commands. Otherwise damage is an error of Tx, and the whole entry has no effect.
	OnlyReplica  bool
	CorruptCount uint64
	// Failure is set by Apply if the evaluation of a command has panicked.
	Failure error
	// MoreExpired is set by Expire.
	MoreExpired bool
	// Lookups counts the commands on several slots; it may be nil.
	Lookups *Lookups
	// readHits counts the lookups of enclosed reads if Leads is set, and writeHits those of the other commands.
	readHits, writeHits Hits
	// expired counts the expired keys that were replaced or deleted.
	expired int
	// CrossSlot is set by Apply if a command has used keys of several slots together.
	CrossSlot bool
	// Long records the sizes of long values; it may be nil. The effect of the entry must not depend on it.
	Long *LongValues
	// ScriptLimit is Entry.ScriptLimit.
	ScriptLimit int
	// info is Entry.Info.
	info *command.InfoSettings
	// Memory is eval.Memory.Limit.
	Memory int
	// Accepted is set outside a cluster, for writes that a server has accepted before. They may hold any memory, as in format 3, and only Memory
	// bounds their changes.
	Accepted bool
	// allowance may be nil. The effect of the entry must not depend on it.
	allowance *Allowance
	// dry is nil unless the entry is evaluated in a DryRun. salt then tells the runs before one log index apart.
	dry  *DryRun
	salt uint64
	// Accesses notes the keys that commands use; it may be nil. The effect of the entry must not depend on it.
	Accesses *eviction.Accesses
	// Leads is set if this replica counts evictions, hits and misses. The effect of the entry must not depend on it.
	Leads bool
	// Changed may be nil. The effect of the entry must not depend on it. ID is that of the entry.
	Changed ChangeFunc
	writer  uint64 // for Change.Writer
	ID      *RequestID
	// Notify holds the classes of the events to add to Events. The effect of the entry must not depend on it.
	Notify eval.EventClasses
	Events Events
	// fieldBytes counts the lists of fields that were added to Events.
	fieldBytes int
	// receivers and counted are those of the entry.
	receivers Receivers
	counted   command.Counted
}

// Change is a change of a key, for the clients that wait for elements of its value or have it in a cache.
type Change struct {
	Database uint8
	Key      []byte // nil stands for all keys of the database
	Kind     record.Kind
	// Grown is false if the value only became smaller.
	Grown bool
	// Hidden is set for a change that WATCH does not notice. As in Redis, caches do not, either.
	Hidden bool
	// Write is the write that has changed the key. It is valid during the call.
	Write *RequestID
	// Writer is not 0 if that write is a step of a transaction over several tablets, and one request has changed the key; see txn.Change.
	Writer uint64
}

// ChangeFunc is told of changes. It must copy the key if it keeps it.
type ChangeFunc func(Change)

func (m *ApplyContext) noteChange(c Change) {
	if m.Changed != nil {
		c.Write, c.Writer = m.ID, m.writer
		m.Changed(c)
	}
}

// savepoint is a point in the execution of an entry. rollback undoes everything since then.
type savepoint struct {
	changes   int
	pages     pages.Mark
	size      int // of the Tx
	databases DatabaseOrder
	sizes     Sizes
	upper     upperCount
	kept      int // number of keptChanges
	tally     int

	removed     uint64
	swaps       *Swaps
	collections uint64
	events      int
	deleted     int
	expired     int
	swapped     swappedDatabases
	history     recorder.Mark
}

func (m *ApplyContext) savepoint() (p savepoint) {
	m.save(&p)
	return p
}

// save sets p to the current point. It precedes each command, and copies a savepoint only once.
func (m *ApplyContext) save(p *savepoint) {
	p.changes, p.pages, p.size, p.kept = m.Tx.mark(), m.Tx.pages.journal.Mark(), m.Tx.size(), len(m.keptChanges)
	p.databases, p.removed, p.swaps, p.collections, p.events = m.Databases, m.Removed, m.Swaps, m.Collections, len(m.Events)
	p.sizes, p.tally = m.Sizes, m.tally.Mark()
	p.deleted, p.swapped, p.expired = len(m.deleted), m.swapped, m.expired
	if m.history != nil {
		p.history = m.history.Mark()
	}
	if m.upper.begun > 0 || p.upper.begun > 0 { // otherwise both are zero
		p.upper = m.upper
	}
}

func (m *ApplyContext) rollback(p savepoint) {
	m.Tx.pages.journal.Rollback(p.pages)
	m.Tx.rollback(p.changes)
	m.Databases, m.Sizes, m.upper, m.Removed, m.Collections = p.databases, p.sizes, p.upper, p.removed, p.collections
	m.Swaps, m.deleted, m.swapped, m.expired = p.swaps, m.deleted[:p.deleted], p.swapped, p.expired
	m.rollbackKept(p.kept)
	m.tally.Rollback(p.tally)
	m.Events = m.Events[:p.events]
	if m.history != nil {
		m.history.Rollback(p.history)
	}
}

// ReadContext is the context of a read.
type ReadContext struct {
	// State is the state at one moment, or a kv.View, which tells when a later write has changed it.
	State kv.Reader
	Time  int64
	// Recorded is State.Time. Fields of hashes that had expired by then have expired for every later leader, so a read need not wait for
	// their deletion. 0 means unknown.
	Recorded int64
	// AfterExpiry is set if the read has waited for an Expiry entry. It is then not repeated, even if it finds expired keys.
	AfterExpiry bool
	// Micros is State.Micros.
	Micros int64
	// Seed feeds the random choices of commands.
	Seed uint64
	// MaxValue is the maximum size of a value in bytes.
	MaxValue int
	// Databases is State.Databases. Sizes is State.Sizes, or nil if no sizes are known that match the state.
	Databases DatabaseOrder
	Sizes     *Sizes
	// Lookups counts the keys that are looked up; it may be nil.
	Lookups *Lookups
	// Shared holds the copies of strings with pieces for all readers; it may be zero.
	Shared Sharing
	// Class bounds the work of each command. Read sets TooSlow if one needs more; the replies are then invalid.
	Class   ReadClass
	TooSlow bool
	// Known learns the lengths of long strings, and holds the limit of scripts; it may be nil.
	Known *LongValues
	// Accesses notes the keys that are read; it may be nil.
	Accesses *eviction.Accesses
	// Found and Missed are set by Read to what it has added to Lookups.
	Found, Missed uint64
	// Search answers _search from the indexes at this state; it may be nil.
	Search SearchFunc
	// Applied is that of eval.Looker.
	Applied uint64
	// Removed and Format are those of the State. They are unknown if Sizes is nil.
	Removed uint64
	Format  format.Number
	// Locks are those of the State. Read sets Locked if a command has used a locked key; the replies are then only a hint.
	Locks  *txn.Locks
	Locked bool
	// Swaps is State.Swaps.
	Swaps *Swaps
	// StaleVersion is set by Read if a later write has changed the state behind a kv.View, and NeedsSizes if a command needs Sizes and
	// they are unknown. The replies are then invalid.
	StaleVersion, NeedsSizes bool
	// Lend allows replies to refer to long values in the store instead of copying them. Read then sets Values, as in
	// request.Request. It sets Long if a command would have to copy a long value; its reply is then invalid.
	Lend   bool
	Values [][]byte
	Long   bool
	// CrossSlot is set by Read if a command has used keys of several slots together.
	CrossSlot bool
	// Corruption is set by Read, Fetch and FindExpired if they found corrupt data. Only a tablet without other replicas uses the replies then.
	Corruption error
}
