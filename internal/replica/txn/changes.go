package txn

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
)

// Changes are the effects of a batch on one tablet, in the order of the fields. They name keys and elements, never stored keys.
type Changes struct {
	// Time is the tablet's time for the batch.
	Time int64
	// Cleared has bit i set if database i loses all keys.
	Cleared uint16
	Keys    []Change
	// Swaps lists pairs of databases that are exchanged. A pair of equal numbers tells WATCH that the database may have had
	// other keys during the batch.
	Swaps [][2]uint8
	// NewLibraries is set if Libraries replace the tablet's libraries of functions.
	NewLibraries bool
	Libraries    []Element
	// Stamps are those that the batch sets for keys of always-writable keyspaces. Stamped has bit i set if it sets that of database i.
	Stamps  []Stamp
	Stamped uint16
	// History is the encoded backlog.Share, or empty while history is off. If there is one, Stamped is encoded with hasHistory.
	History []byte
}

const hasHistory = 1 << record.Databases

// Stamp names a stamp of a key in a slot, or of one of its fields. Package statemachine defines the name.
type Stamp struct {
	Slot uint16
	Name []byte
}

// Change is the new state of a key.
type Change struct {
	Key Key
	// Record is nil if the key is deleted. Its version and its reference to elements are zero.
	Record *record.Record
	// Elements says to which elements Edits apply.
	Elements ElementsKind
	Edits    []Edit
	// Writer is the origin of the only request that has changed the key, for clients with a cache (pubsub.ChangedKey), or 0. The writers
	// of all keys end the encoded changes, with 8 bytes each, unless all are 0.
	Writer uint64
}

// ElementsKind says which elements a changed record has.
type ElementsKind uint8

// The values of ElementsKind.
const (
	NoElements ElementsKind = iota
	// OldElements are those of the record that is replaced.
	OldElements
	// NewElements are empty before the edits.
	NewElements
)

// Edit is a change of the elements of a collection.
type Edit struct {
	Kind EditKind
	// For DeleteRange, Key and Value are the bounds. An empty Value means no bound.
	Key, Value []byte
}

// EditKind is the kind of an Edit.
type EditKind uint8

// The kinds of edits, named after the methods of collection.Elements.
const (
	Put EditKind = iota
	Delete
	DeleteRange
)

// Empty reports whether there are no changes.
func (c *Changes) Empty() bool {
	return c.Cleared|c.Stamped == 0 && len(c.Keys)+len(c.Swaps)+len(c.Stamps)+len(c.History) == 0 && !c.NewLibraries
}

// Append appends the encoded changes.
func (c *Changes) Append(dst []byte) []byte {
	dst = appendNumbers(slices.Grow(dst, c.size()+len(c.History)), uint64(c.Time), uint64(c.Cleared), uint64(len(c.Keys)))
	for i := range c.Keys {
		k := &c.Keys[i]
		dst = appendNumbers(appendRecord(k.Key.append(dst), k.Record), uint64(k.Elements), uint64(len(k.Edits)))
		for _, e := range k.Edits {
			dst = codec.AppendBlob(codec.AppendBlob(appendNumbers(dst, uint64(e.Kind)), e.Key), e.Value)
		}
	}
	dst = appendNumbers(dst, uint64(len(c.Swaps)))
	for _, s := range c.Swaps {
		dst = appendNumbers(dst, uint64(s[0]), uint64(s[1]))
	}
	dst = appendElements(appendNumbers(dst, bit(c.NewLibraries)), c.Libraries)
	dst = appendNumbers(dst, uint64(c.Stamped)|hasHistory*bit(len(c.History) > 0), uint64(len(c.Stamps)))
	for _, s := range c.Stamps {
		dst = codec.AppendBlob(appendNumbers(dst, uint64(s.Slot)), s.Name)
	}
	if len(c.History) > 0 {
		dst = codec.AppendBlob(dst, c.History)
	}
	if c.hasWriters() {
		for i := range c.Keys {
			dst = binary.BigEndian.AppendUint64(dst, c.Keys[i].Writer)
		}
	}
	return dst
}

// AroundHistory returns the encoded changes before and after their History, which is not known yet. It belongs between the two, with its
// length.
func (c Changes) AroundHistory() (before, after []byte) {
	c.History = []byte{0} // takes two bytes
	all := c.Append(nil)
	end := len(all) - 8*len(c.Keys)*int(bit(c.hasWriters()))
	return all[:end-2], all[end:]
}

// size returns about the size of the encoded keys.
func (c *Changes) size() (n int) {
	for i := range c.Keys {
		k := &c.Keys[i]
		if n += len(k.Key.Name) + 2*lengthBytes; k.Record != nil {
			n += k.Record.Size()
		}
		for _, e := range k.Edits {
			n += len(e.Key) + len(e.Value) + lengthBytes
		}
	}
	return n
}

func (c *Changes) hasWriters() bool {
	return slices.ContainsFunc(c.Keys, func(k Change) bool { return k.Writer != 0 })
}

// DecodeChanges decodes the output of Changes.Append, which it aliases.
func DecodeChanges(b []byte) (Changes, error) {
	r := codec.NewReader(b)
	c := Changes{Time: int64(r.Uvarint()), Cleared: uint16(below(&r, 1<<record.Databases))}
	c.Keys = decodeList(&r, func() Change {
		k := Change{Key: decodeKey(&r), Record: decodeRecord(&r), Elements: ElementsKind(below(&r, uint64(NewElements)+1))}
		k.Edits = decodeList(&r, func() Edit { return Edit{EditKind(below(&r, uint64(DeleteRange)+1)), r.Blob(), r.Blob()} })
		return k
	})
	c.Swaps = decodeList(&r, func() [2]uint8 {
		return [2]uint8{uint8(below(&r, record.Databases)), uint8(below(&r, record.Databases))}
	})
	c.NewLibraries, c.Libraries = decodeBool(&r), decodeElements(&r)
	stamped := below(&r, 2*hasHistory)
	c.Stamped = uint16(stamped)
	c.Stamps = decodeList(&r, func() Stamp { return Stamp{uint16(below(&r, slot.Count)), r.Blob()} })
	if stamped&hasHistory != 0 {
		if c.History = r.Blob(); len(c.History) == 0 {
			r.Fail()
		}
	}
	if len(r.Rest()) > 0 {
		for i := range c.Keys {
			c.Keys[i].Writer = r.Uint64()
		}
		if !c.hasWriters() {
			r.Fail()
		}
	}
	return c, end(&r)
}
