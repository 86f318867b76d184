package acl

import (
	"bytes"
	"encoding/binary"
)

// Access is a set of rights to a key. A command that needs none of them still needs a pattern that matches the key.
type Access uint8

// The rights to a key.
const (
	Read Access = 1 << iota
	Write
	// ReadAll is the right to read all keys, for a command that does not name the keys that it reads.
	ReadAll
)

// pattern is a glob pattern for keys or channels, with the rights that it gives.
type pattern struct {
	// head and mask compare the first eight bytes of the prefix in one step, because a user may have many patterns.
	head, mask uint64
	access     Access
	onlyStar   bool // nothing but "*" follows the prefix
	text       []byte
	prefix     []byte // the text before the first special byte
}

func newPattern(text string, access Access) pattern {
	p := pattern{text: []byte(text), access: access}
	p.prefix = p.text
	if special := bytes.IndexAny(p.text, `*?[\`); special >= 0 {
		p.prefix, p.onlyStar = p.text[:special], text[special:] == "*"
	}
	p.head, p.mask = headOf(p.prefix), 1<<(8*min(len(p.prefix), 8))-1
	if text == "*" && access&Read != 0 {
		p.access |= ReadAll
	}
	return p
}

// headOf returns the first eight bytes of a name as a number, with zeros after a shorter name.
func headOf(name []byte) (head uint64) {
	if len(name) >= 8 {
		return binary.LittleEndian.Uint64(name)
	}
	for i, b := range name {
		head |= uint64(b) << (8 * i)
	}
	return head
}

// grants reports whether one of the patterns matches a name, and gives all the wanted rights.
func (t *Table) grants(patterns []pattern, name []byte, wanted Access) bool {
	head := headOf(name)
	for i := range patterns {
		p := &patterns[i]
		if head&p.mask == p.head && wanted&^p.access == 0 && bytes.HasPrefix(name, p.prefix) && (p.onlyStar || t.match(p.text, name)) {
			return true
		}
	}
	return false
}

// grantsPrefix reports whether one of the patterns gives the wanted rights to all names with a prefix.
func grantsPrefix(patterns []pattern, prefix []byte, wanted Access) bool {
	for i := range patterns {
		if p := &patterns[i]; p.onlyStar && wanted&^p.access == 0 && bytes.HasPrefix(prefix, p.prefix) {
			return true
		}
	}
	return false
}

// keyRule returns the rule that adds a pattern for keys.
func (p *pattern) keyRule() string {
	switch p.access &^ ReadAll {
	case Read:
		return "%R~" + string(p.text)
	case Write:
		return "%W~" + string(p.text)
	}
	return "~" + string(p.text)
}
