package rdb

import (
	"bytes"
	"encoding/binary"
)

// The search modules store their indexes as data without a key, in a layout that changes between versions. This file only finds the names,
// by the items around them. So a name may be missing, but no file is refused.

const (
	redisSearchType  = "ft_index0"
	valkeySearchType = "Vk-Search"

	// At most maxIndexNames names of a module are kept, and maxIndexName bytes of each.
	maxIndexNames = 1 << 16
	maxIndexName  = 1024
)

// indexNames skips the items of a module's data, and returns the names of the indexes in it.
func (r *reader) indexNames(module string) (names []string) {
	var redis redisIndexes
	for r.err == nil {
		r.left = maxStreamed
		var name []byte
		switch item, number, content := r.nextItem(); {
		case item == itemEnd:
			return names
		case module == redisSearchType:
			name = redis.add(item, number, content)
		case module == valkeySearchType && item == itemText:
			name = valkeyIndex(content)
		}
		if len(name) > 0 && len(names) < maxIndexNames {
			names = append(names, string(name[:min(len(name), maxIndexName)]))
		}
	}
	return nil
}

// redisIndexes finds the names in the items of RediSearch 2 and later. An index begins with its name, two numbers, and the name of its first
// field. It ends with a number, the count of its aliases, and their names. No other items have this order.
type redisIndexes struct {
	begun          bool
	numbers, texts uint64 // the lengths of the present run of numbers, or of texts
	number         uint64 // the latest one
	name           []byte // the latest text, if it follows the aliases of an index or is the first one
	untilName      uint64 // the length of the present run of texts if it ends with a name, or 0
}

// add takes the next item. It returns a name when the items after it have confirmed it.
func (x *redisIndexes) add(item, number uint64, content []byte) (name []byte) {
	switch item {
	case itemSigned, itemUnsigned:
		x.numbers, x.texts, x.number = x.numbers+1, 0, number
		return nil
	case itemFloat, itemDouble:
		*x = redisIndexes{begun: true}
		return nil
	}
	if x.numbers == 2 {
		name = x.name
	}
	switch {
	case !x.begun:
		x.untilName = 1
	case x.numbers >= 2:
		x.untilName = x.number + 1
	case x.texts == 0:
		x.untilName = 0
	}
	x.begun, x.numbers, x.texts, x.name = true, 0, x.texts+1, nil
	if x.texts == x.untilName {
		x.name = bytes.Clone(bytes.TrimSuffix(content[:min(len(content), maxIndexName)], []byte{0}))
	}
	return name
}

// valkeyIndex returns the name in a text of valkey-search that begins an index, or nil. Such a text is a message of Protocol Buffers: field 1
// is 1, field 2 may be a count, and field 3 is a message whose field 1 is the name.
func valkeyIndex(text []byte) []byte {
	// field skips a tag and the number after it.
	field := func(tag byte) (number uint64, found bool) {
		rest, found := bytes.CutPrefix(text, []byte{tag})
		number, size := binary.Uvarint(rest)
		if found = found && size > 0; found {
			text = rest[size:]
		}
		return number, found
	}
	if kind, found := field(0x08); !found || kind != 1 {
		return nil
	}
	field(0x10)
	if _, found := field(0x1a); !found {
		return nil
	}
	if length, found := field(0x0a); found && length <= uint64(len(text)) {
		return text[:length]
	}
	return nil
}
