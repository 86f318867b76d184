package statemachine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/zeebo/xxh3"
)

// Kind is the kind of an Entry.
type Kind uint8

// The kinds of entries.
const (
	// Write executes the commands of one write.
	Write Kind = iota + 1
	// Expiry deletes keys that the leader found expired. Its only command lists them.
	Expiry
	// Dismissal drops the former replicas from the descriptor (package tablet). The argument of its only command is the
	// epoch of the descriptor (8 bytes, big endian).
	Dismissal
	// SetTime sets the tablet time, forwards or backwards, then executes its commands at the new time.
	SetTime
	// CountSplit starts to count the changes of the keys in the upper half of the slots, for a Split. The argument of its
	// only command is the first slot of this half (2 bytes, big endian).
	CountSplit
	// Split makes the upper half of the slots a tablet of its own. The argument of its only command is a SplitOrder.
	Split
	// Eviction deletes keys that the leader has chosen to make room for others. The argument of its first command is the log
	// index of the state in which they were chosen (8 bytes, big endian). The other commands list the keys, like those of
	// an Expiry. Keys that were written since stay, and so do those outside of its Keyspaces, if it has any.
	Eviction
	// CrossSlot sets State.CrossSlot, because a read has used keys of several slots together. Writes do it by themselves.
	CrossSlot
	// SetLayout changes the layout. The argument of its only command is the encoded slot.Layout.
	SetLayout
	// MoveElements moves elements of renamed collections to the slots of their keys, see strays.go. It has no commands.
	MoveElements
	// SetFormat raises the format of the tablet, see format.go.
	SetFormat
	// Cut marks the state for a backup, and changes nothing. See cut.go.
	Cut
	// RemoveStamps removes old stamps and marks, see stamp_removal.go. It has no commands.
	RemoveStamps
	// CountKeyspaces changes State.Tally. The argument of its only command is a quota.Order.
	CountKeyspaces
	// SetHistory changes what the tablet keeps of its changes, and trims them. The argument of its only command is a backlog.Settings.
	SetHistory

	lastKind = SetHistory
)

// ErrEntry is wrapped by errors about log entries that cannot be decoded.
var ErrEntry = errors.New("statemachine: damaged log entry")

// RequestID identifies a write: the node that received it from the client, the boot of that node, and a serial number
// that counts the writes of this boot to this tablet. Low is the smallest number that the node may still retry.
type RequestID struct {
	Node   ident.NodeID
	Boot   uint64
	Number uint64
	Low    uint64
}

// Origin returns a number that identifies the write among those to all tablets. It is never 0.
func (id *RequestID) Origin(tablet uint32) uint64 {
	b := append(make([]byte, 0, 36), id.Node[:]...)
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, id.Boot), id.Number)
	return max(xxh3.Hash(binary.BigEndian.AppendUint32(b, tablet)), 1)
}

// Entry is a log entry. Applying it needs nothing but the entry and the state.
type Entry struct {
	Kind Kind
	ID   RequestID
	// Time is the tablet time in milliseconds since 1970. TimeSets is how often it had been set when the leader read its
	// clock; see State.TimeSets.
	Time     int64
	TimeSets uint64
	// Layout is the version of the tablet's layout when the leader proposed the entry. A Write has no effect if the layout has
	// changed since.
	Layout uint64
	// Seed is for commands that make random choices.
	Seed uint64
	// MaxValue is the maximum size of a value in bytes. It is the leader's setting, so that replicas with different
	// settings agree.
	MaxValue uint64
	// ScriptLimit is the leader's value of command.ScriptTimeLimit, or 0 for the default. It must be 0 in format 1.
	ScriptLimit uint64
	// Memory is the leader's value of eval.MemoryLimit in MiB, or 0 for eval.DefaultMemory. It must be 0 without format.CommandMemory.
	Memory uint64
	// Full is set if there was no room for more data. Commands of scripts that need some then get an error.
	Full bool
	// Keyspaces are, for a Write, those without room: commands that add to them get an error. It is nil if there are none, without
	// format.KeyspaceLimits, and for all kinds but Write and Eviction.
	Keyspaces *quota.Marks
	// Publishing is empty for all kinds but Write.
	Publishing Publishing
	// Info is nil for the defaults, without format.ScriptInfo, and for all kinds but Write.
	Info     *command.InfoSettings
	Commands []request.Command
}

// Encode returns the encoded entry.
func (e *Entry) Encode() []byte {
	return e.append(make([]byte, 0, entryHead+maxEncodedSize(e.Commands)))
}

func (e *Entry) append(dst []byte) []byte {
	if e.Info != nil {
		dst = appendInfo(append(dst, headInfo), *e.Info)
	}
	if !e.Publishing.empty() {
		dst = e.Publishing.append(append(dst, headPublishing))
	}
	if e.Publishing.Counted != command.AllCounted {
		dst = append(dst, headCounted, byte(e.Publishing.Counted))
	}
	if e.Keyspaces != nil {
		dst = e.Keyspaces.Append(append(dst, headKeyspaces))
	}
	head := byte(e.Kind)
	if e.Full {
		head |= headFull
	}
	if e.ScriptLimit != 0 {
		head |= headScriptLimit
	}
	if e.Memory != 0 {
		head |= headMemory
	}
	dst = append(dst, head)
	dst = append(dst, e.ID.Node[:]...)
	dst = binary.AppendUvarint(dst, e.ID.Boot)
	dst = binary.AppendUvarint(dst, e.ID.Number)
	dst = binary.AppendUvarint(dst, e.ID.Low)
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Time))
	dst = binary.BigEndian.AppendUint64(dst, e.Seed)
	dst = binary.AppendUvarint(dst, e.MaxValue)
	dst = binary.AppendUvarint(dst, e.TimeSets)
	dst = binary.AppendUvarint(dst, e.Layout)
	if e.ScriptLimit != 0 {
		dst = binary.AppendUvarint(dst, e.ScriptLimit)
	}
	if e.Memory != 0 {
		dst = binary.AppendUvarint(dst, e.Memory)
	}
	return AppendCommands(dst, e.Commands)
}

// headFull is the bit for Entry.Full in the first byte, beside the kind.
const headFull = 0x80

// headScriptLimit is the bit in the first byte of an entry that has a ScriptLimit.
const headScriptLimit = 0x40

// headMemory is the same for Memory. headFlags has all these bits.
const headMemory, headFlags = 0x20, headFull | headScriptLimit | headMemory

// headKeyspaces is the first byte of an entry with Keyspaces. The usual one follows them. No kind has this number.
const headKeyspaces = 0x1f

// entryHead is the maximum size of an entry without its Info, Publishing, Keyspaces and commands.
const entryHead = 1 + ident.Size + 3*binary.MaxVarintLen64 + 16 + 5*binary.MaxVarintLen64

// DecodeEntry decodes the output of Encode. The commands alias b and are valid until buffer is used again.
func DecodeEntry(b []byte, buffer *CommandBuffer) (Entry, error) {
	r := codec.NewReader(b)
	e, err := decodeHead(&r)
	if err == nil {
		e.Commands, err = buffer.decode(r.Rest())
	}
	return e, err
}

// CountCommands returns the number of commands of an encoded entry, or 0 if it is damaged.
func CountCommands(b []byte) int {
	r := codec.NewReader(b)
	if _, err := decodeHead(&r); err != nil {
		return 0
	}
	return r.Count(1)
}

// decodeHead decodes an entry up to its commands.
func decodeHead(r *codec.Reader) (Entry, error) {
	head := r.Byte()
	var info *command.InfoSettings
	if head == headInfo {
		info, head = decodeInfo(r), r.Byte()
	}
	var publishing Publishing
	if head == headPublishing {
		publishing, head = decodePublishing(r), r.Byte()
	}
	if head == headCounted {
		publishing.Counted, head = command.Counted(r.Byte()), r.Byte()
		if publishing.Counted == command.AllCounted || publishing.Counted > command.SomeCounted {
			r.Fail()
		}
	}
	var marks *quota.Marks
	if head == headKeyspaces {
		marks, head = quota.DecodeMarks(r), r.Byte()
	}
	e := Entry{Kind: Kind(head &^ headFlags), Full: head&headFull != 0, Keyspaces: marks, Publishing: publishing, Info: info}
	r.Fill(e.ID.Node[:])
	e.ID.Boot, e.ID.Number, e.ID.Low = r.Uvarint(), r.Uvarint(), r.Uvarint()
	e.Time, e.Seed, e.MaxValue = int64(r.Uint64()), r.Uint64(), r.Uvarint()
	e.TimeSets, e.Layout = r.Uvarint(), r.Uvarint()
	if head&headScriptLimit != 0 {
		if e.ScriptLimit = r.Uvarint(); e.ScriptLimit == 0 || e.ScriptLimit > command.MaxScriptTimeLimit {
			r.Fail()
		}
	}
	if head&headMemory != 0 {
		if e.Memory = r.Uvarint(); e.Memory == 0 || e.Memory > eval.MaxMemory>>20 {
			r.Fail()
		}
	}
	if e.Kind > lastKind {
		return Entry{}, format.Unknown(fmt.Sprintf("the kind %d of a log entry", e.Kind))
	}
	if r.Failed() || e.Kind < Write || marks != nil && e.Kind != Write && e.Kind != Eviction ||
		(info != nil || !publishing.empty() || publishing.Counted != command.AllCounted) && e.Kind != Write {
		return Entry{}, ErrEntry
	}
	return e, nil
}

// IsDismissal reports whether an encoded entry is a Dismissal.
func IsDismissal(b []byte) bool { return len(b) > 0 && Kind(b[0]) == Dismissal }

// IsSplit reports whether an encoded entry is a Split.
func IsSplit(b []byte) bool { return len(b) > 0 && Kind(b[0]) == Split }

// IsOrdinary reports whether an encoded entry is an ordinary write: one that changes only the state of its own tablet, and may be
// applied again after a crash has taken its changes. A new kind is not ordinary until it is listed here.
func IsOrdinary(b []byte) bool {
	if len(b) == 0 {
		return false
	}
	kind := Kind(b[0] &^ headFlags)
	return kind == Write || kind == Expiry || kind == Eviction || kind == SetHistory ||
		b[0] == headKeyspaces || b[0] == headPublishing || b[0] == headCounted || b[0] == headInfo
}
