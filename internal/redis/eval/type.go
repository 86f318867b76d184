package eval

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// Type is a type of value: its commands, and all that the commands on any key must know about it. The functions get the key of a
// live record of the Kind, unless they say otherwise.
type Type struct {
	// Name is the reply of TYPE.
	Name string
	// Kind, Payload and Part are the numbers of the type in records, in the payloads of DUMP, and in backups.
	Kind    record.Kind
	Payload rdb.Kind
	Part    parts.Type
	// Sections holds the commands.
	Sections []Section
	// Module is set if Redis has the type in a module.
	Module *Module

	// Encoding returns the reply of OBJECT ENCODING: the encoding that Redis 7.0 gives to such a value when it is new.
	Encoding func(v View, key []byte, r *record.Record) string
	// Dump appends the payload of DUMP. One that is longer than Memory.Reply may be incomplete (see PayloadRoom).
	Dump func(v View, key []byte, r *record.Record, out []byte) []byte
	// LeastDump is set if a payload may be far larger than the stored value. It returns a lower bound for its size.
	LeastDump func(r *record.Record) int64
	// Restore stores a value, which is not empty, under a key that does not exist. A Module has Load instead.
	Restore func(v View, key []byte, value *rdb.Value)
	// Copy is set if the type finds its elements without a scan, which would step over deleted ones. It replaces collection.Copy.
	Copy func(r *record.Record, from, to collection.Elements)
	// NextPart adds the elements from the position at on to a part of a backup, as long as they fit. It moves the position to
	// the next element, and reports whether there is none. The first position is all zeros.
	NextPart func(v View, key []byte, r *record.Record, b *parts.Builder, at *[4]uint64) (last bool)
	// AddPart stores the elements of a part. For the first part the key does not exist, unless the type is that of strings. For a
	// later one it may hold any value. problem is the text of an error, after which the caller undoes the changes.
	AddPart func(v View, key []byte, p *parts.Part) (problem string)

	// Wakes tells which changes of a key may end the wait of a blocking command.
	Wakes Wakes
	// Len returns the number of elements at any key, and false if it holds another type. It is set if commands wait for
	// elements (see ElementsOf).
	Len func(v View, key []byte) (n int, ok bool)
}

// Module describes the module of Redis that has a type. The type's first section has the Group of the module's commands.
type Module struct {
	// Name and Version are those of MODULE LIST, where libraries look for the type.
	Name    string
	Version int64
	// Rule brings the type. Older formats refuse its payloads and parts as unknown.
	Rule *format.Rule
	// Load is like Type.Restore, but has to check the value. problem is the text of an error, after which the caller undoes the changes.
	Load func(v View, key []byte, m *rdb.ModuleReader) (problem string)
}

// ErrPayload is the error of RESTORE for a malformed value.
const ErrPayload = "ERR Bad data format"

// Since returns the first format that has the type.
func (t *Type) Since() format.Number {
	if t.Module == nil {
		return format.Oldest
	}
	return t.Module.Rule.Since
}

// Section is a section of the command table. All its commands have the Group and the Categories.
type Section struct {
	Group      string
	Categories Categories
	Specs      []Spec
}

// Wakes tells which changes of a key may end a wait.
type Wakes uint8

// The values of Wakes. With 0, no command waits for the type.
const (
	// OnGrowth: the key is new, or has more elements.
	OnGrowth Wakes = iota + 1
	// OnChange: any change.
	OnChange
)

// CompactElement is the length in bytes of the longest element that the default configuration of Redis allows in a compact encoding.
const CompactElement = 64
