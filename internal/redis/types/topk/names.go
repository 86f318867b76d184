package topk

import "github.com/quorddb/quord/internal/redis/sketch"

// firstRoom is the room for each name in a new list.
const firstRoom = 16

// bytesPerProbe is how many bytes of a name count as a probe.
const bytesPerProbe = 64

// name returns a copy of an entry's name, which is never nil.
func (l list) name(e entry) []byte {
	name := make([]byte, e.length)
	l.Probed(1 + len(name)/bytesPerProbe)
	l.Read(name, l.NamesAt()+uint64(e.position))
	return name
}

// storeName stores the name of the item that replaces the root. It returns false if the names are too long.
func (l list) storeName(name []byte, root entry) (position uint32, ok bool) {
	position, length := root.position, uint64(len(name))
	if length > uint64(root.length) {
		position = l.Number(l.UsedAt())
		if uint64(position)+length > l.Room {
			position, ok = l.compact(length)
			if !ok {
				return 0, false
			}
		}
		l.SetNumbers(l.UsedAt(), position+uint32(length))
	}
	l.Write(l.NamesAt()+uint64(position), name)
	return position, true
}

// compact closes the gaps between the names, drops the name of the root, and returns the used bytes. Half of the room is still free
// after a further name of some length, so compactions are rare.
func (l list) compact(further uint64) (used uint32, ok bool) {
	needed := further
	for i, e := range l.entries {
		if i > 0 {
			needed += uint64(e.length)
		}
	}
	if needed > sketch.MaxNames {
		return 0, false
	}
	l.View().Hold(int(needed))
	names := make([]byte, 0, needed-further)
	for i, e := range l.entries {
		if i > 0 {
			names = append(names, l.name(e)...)
			e.position = uint32(len(names)) - e.length
			l.setEntry(i, e)
		}
	}
	l.Room = max(l.Room, 2*needed)
	l.Write(l.NamesAt(), names)
	l.View().Hold(-int(needed))
	return uint32(len(names)), true
}
