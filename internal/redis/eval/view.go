package eval

import (
	"sync"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/script"
)

// View is the data of one tablet at one moment of the tablet's time. The evaluation of a command reads and writes it.
// The commands of a log entry see the effects of the entry's earlier commands.
//
// A View returns no errors: an implementation that cannot read its store has to abort the evaluation itself, because no
// reply would be correct. Everything that a View returns must follow from the log alone, including MaxValue. Otherwise
// replicas with different limits would diverge.
//
// A View shows one database at a time; see Select.
type View interface {
	// Select changes the database, below record.Databases, to which all other methods refer. Selected returns it. A command
	// begins with the client's database selected, and ends with it.
	Select(database uint8)
	Selected() uint8
	// RESP3 reports whether the reply is for RESP3. Only commands whose replies have another structure in RESP2 need it; all
	// replies are encoded in RESP3.
	RESP3() bool
	SetRESP3(on bool)
	// NextCommand begins a further command of a script or a transaction. The collections that earlier ones have opened are no longer valid.
	NextCommand()
	// Get returns the live record of key; an expired record is absent. The record's Value must not be modified and is
	// valid until the evaluation of the log entry ends.
	Get(key []byte) (record.Record, bool)
	// Version returns a number that changes when the key is written, deleted or expires: the log position of the latest change.
	// It also changes when some other keys are deleted while this one does not exist, and not by an Unwatched evaluation.
	Version(key []byte) uint64
	// Put stores r under key and replaces any earlier record. Callers never put an expired record. Version is zero
	// here; the View sets it. key and r.Value stay unchanged until the evaluation of the entry ends, so a View that
	// needs them longer must copy them. r.Value may alias a value that Get returned.
	Put(key []byte, r record.Record)
	// Delete removes the record of key, live or expired, and its elements, if there is one.
	Delete(key []byte)
	// Take removes the record of key but not its elements, and returns it if it was live. The caller gives the elements to
	// another key of the same database: Put stores the record there.
	Take(key []byte) (record.Record, bool)
	// NewElements, Elements, NoteExpired, CountRead, Hold and Stamp are for collections, see collection.Store.
	NewElements(key []byte) record.Elements
	Elements(e record.Elements) collection.Elements
	NoteExpired(key []byte, at int64)
	CountRead(bytes int)
	Hold(bytes int)
	Stamp(s record.Stamp, key, field []byte)
	// Scan calls fn for the records at or after the given slot and hash, ascending by slot, hash and key, until fn
	// returns false. It includes expired records, so that the caller can bound its work; fn checks Record.Expired. key
	// and r are valid only during the call, and fn must not change the View.
	//
	// A write sees exactly the changes of all earlier log entries, of the earlier commands of its entry, and its own.
	Scan(slot uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r record.Record) bool)
	// Len returns the number of stored keys in the database. Like DBSIZE in Redis, it may include expired keys that have not been
	// removed yet.
	Len() int64
	// Expiring returns how many of these keys have an expiry.
	Expiring() int64
	// Clear removes all keys of the database in the tablet.
	Clear()
	// Swap exchanges all keys of two databases in the tablet.
	Swap(a, b uint8)
	// Format returns the format whose rules hold. For a log entry it is the tablet's. Other reads have the newest one, because
	// replicas do not compare their replies.
	Format() format.Number
	// Now returns the tablet's time in milliseconds since 1970.
	Now() int64
	// FieldTime is that of collection.Store.
	FieldTime(key []byte) int64
	// Random returns a random number. For a write, it follows from the log entry.
	Random() uint64
	// MaxValue returns the maximum length of a value in bytes.
	MaxValue() int
	// Memory returns the bounds of a command.
	Memory() Memory
	// Full reports whether there is no room for more data. Only scripts and merges ask: the leader refuses other commands that need some.
	Full() bool
	// Spend adds n to the work that has been done through this View and returns the sum. It bounds commands that execute
	// others. The unit is about a nanosecond. Access to a record counts by itself, with RecordWork and the record's bytes; a
	// command that does more than that for its arguments calls Spend.
	Spend(n int) (sum int)
	// Savepoint returns a function that undoes all changes since the call.
	Savepoint() (undo func())
	// Holds reports whether the tablet serves a key of a database. The other functions must not be called for a key that it does
	// not serve.
	Holds(database uint8, key []byte) bool
	// HoldsAll reports whether every key belongs to the tablet.
	HoldsAll() bool
	// KeepsTogether reports whether all keys of a database are in one slot, so that it cannot be exchanged with another one.
	KeepsTogether(database uint8) bool
	// Layout returns the layout that tells the slots of the keys.
	Layout() *slot.Layout
	// Script returns the text of a script, or nil if the tablet does not know it. kept is that of StoreScript.
	Script(d script.Digest) (text []byte, kept bool)
	// StoreScript stores the text of a script. If the tablet has too many, it forgets others, first of all those that it need
	// not keep: they were used only once.
	StoreScript(d script.Digest, text []byte, keep bool)
	// ClearScripts removes all scripts.
	ClearScripts()
	// Libraries returns the libraries of functions, see catalog.
	Libraries() collection.Elements
	// Emit gives words to the front end, which acts on them once, after the write is committed: "publish" or "spublish" with a
	// channel and a message, "log" with a level and a line, a RefusedEffect or a FlushedEffect.
	Emit(words ...[]byte)
	// Notify reports an event of a key of the selected database to the subscribers of keyspace notifications. They get it once, after
	// the write is committed. name is a constant.
	Notify(class EventClasses, name string, key []byte)
	// CountCompilation counts the work of compiling a script of some bytes, once in a log entry. Mostly the node has compiled it
	// before, but all replicas must count alike.
	CountCompilation(d script.Digest, bytes int)
	// ScriptLimits returns the limits of a script.
	ScriptLimits() ScriptLimits
	// NoteScript records the work of a script. It has no effect on replies or data.
	NoteScript(name string, work int)
	// Refuse makes the command fail without effects, whatever it does and replies: the tablet lacks something, which the
	// front end can supply. Elsewhere than in a tablet, the reply of the command holds.
	Refuse(m Missing)
}

// RecordWork is the work of access to a record, without its bytes.
const RecordWork = 256

// ScriptLimits bounds the scripts of a View.
type ScriptLimits struct {
	// Milliseconds is the value of ScriptTimeLimit.
	Milliseconds int
	// Interrupt is lua.Limits.Interrupt. For a write it must return false.
	Interrupt func() bool
	// Large and LargeBytes are those of lua.Limits.
	Large      sync.Locker
	LargeBytes int
	// Format is that of the tablet in a read, or 0 if View.Format tells it. It decides which version of Redis a script sees.
	Format format.Number
}
