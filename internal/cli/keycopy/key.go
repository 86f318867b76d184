package keycopy

import (
	"context"
	"slices"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// Key is a key with its value, or with a part of a large collection.
type Key struct {
	Database int
	Name     string
	Type     Type
	// Elements holds the value: that of a string, the elements of a list, the members of a set, fields and values of a hash in
	// turn, members and scores of a sorted set in turn, or the payload of any other type.
	Elements []string
	// Build holds a part of a Bitmap, or of a large stream or Bloom filter, instead: the words of the commands that build it, without the key.
	Build [][]string
	// ExpiresAt is the Unix time in milliseconds at which the key expires; 0 means never. FieldExpiresAt has the times
	// of the fields that expire by themselves.
	ExpiresAt      int64
	FieldExpiresAt map[string]int64
	// More is set if the elements belong to the key before this one.
	More bool
	// Partial is set if further parts may follow.
	Partial bool
	// Refused is set instead of the value if the key cannot be copied. It has the reason.
	Refused error
	// LostMessages is set in one part of a stream whose copy lacks the messages of idempotent producers. It has the reason.
	LostMessages error
	// Rounded is set if the numbers of a JSON document have lost digits already. It has one of them.
	Rounded string

	emptied bool         // the latest elements that a Reader has found were all gone when it asked for their expiries
	staging *staging     // set if Name is a staging name
	stream  *largeStream // set if a Reader has returned this part of a large stream
}

// Type is the type of a value, as TYPE returns it.
type Type string

// The types.
const (
	String    Type = "string"
	List      Type = "list"
	Set       Type = "set"
	Hash      Type = "hash"
	SortedSet Type = "zset"
	Stream    Type = "stream"
	Filter    Type = rdb.BloomType
)

// isOther reports whether t is none of these types. Such a value is copied by DUMP and RESTORE.
func (t Type) isOther() bool {
	return !slices.Contains([]Type{String, Bitmap, List, Set, Hash, SortedSet, Stream, Filter}, t.family())
}

// hasBuild reports whether a small value of the type is copied as a payload of DUMP, and a large one as Key.Build.
func (t Type) hasBuild() bool { return builds[t] != nil }

// isOfModule reports whether t is the type of a module of Redis that Quord lacks. Their names have nine characters.
func (t Type) isOfModule() bool {
	return len(t) == 9 && rdb.ModuleKind(string(t)) == 0 && t.sketch() == nil
}

// IsPayload reports whether the only element of the key is a payload of DUMP.
func (k *Key) IsPayload() bool { return k.Type.hasBuild() && k.Build == nil || k.Type.isOther() }

// Ask sends commands in one pipeline, on one connection, and returns their replies as in RESP2: string, int64, nil, []any, or a
// ReplyError.
type Ask func(ctx context.Context, commands [][]any) ([]any, error)
