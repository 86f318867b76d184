package growth

import "github.com/quorddb/quord/internal/base/slot"

// Origins tell the spanning commands of different programs apart, so that a move of one program's keys does not hide the others. Each bit
// stands for the commands whose keys all begin with the same three bytes. Few beginnings share a bit.
type Origins uint64

// Unrelated stands for the commands whose keys have no common beginning.
const Unrelated Origins = 1 << 63

// OriginOf returns the origin of a command with one key.
func OriginOf[T string | []byte](key T) Origins {
	if len(key) < slot.MinFamily {
		return Unrelated
	}
	return 1 << ((uint32(key[0])<<16 | uint32(key[1])<<8 | uint32(key[2])) * 0x9e3779b1 >> 16 % 63)
}

// With returns the origin of a command after a further key. o is 0 before the first one.
func (o Origins) With(key []byte) Origins {
	if next := OriginOf(key); o == 0 || o == next {
		return next
	}
	return Unrelated
}

// gathered returns the origins whose keys a layout may keep together.
func gathered(l *slot.Layout) (all Origins) {
	for _, k := range l.AllKept() {
		if len(k.Prefix) < slot.MinFamily {
			return ^Origins(0)
		}
		all |= OriginOf(k.Prefix)
	}
	for _, prefix := range l.Learned().Prefixes() {
		all |= OriginOf(prefix)
	}
	return all
}
