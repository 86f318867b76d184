package server

import (
	"slices"
	"unsafe"
)

// cachedKeys records which clients may have which keys in their caches. A client is a number of four bytes, so that a key that
// thousands of clients have read takes a few KB.
//
// The numbers of disconnected clients remain until the key changes, is evicted, or gets more readers. So a client that
// disconnects leaves nothing to do, however many keys it has read. Redis does the same.
type cachedKeys struct {
	readers map[string][]uint32 // sorted
	bytes   int64               // size of all keys (sizeOfCached)
	items   int                 // total length of all lists in readers
}

// cachedKeyCost is the memory for a key besides its name and its readers: the place in the map, and the rounding of allocations.
const cachedKeyCost = 128

func sizeOfCached(name string, readers []uint32) int64 {
	return int64(cachedKeyCost + len(name) + cap(readers)*int(unsafe.Sizeof(readers[0])))
}

// add notes that a client has read a key. isGone reports whether a client has disconnected.
func (k *cachedKeys) add(key []byte, client uint32, isGone func(client uint32) bool) {
	readers, known := k.readers[string(key)]
	place, there := slices.BinarySearch(readers, client)
	if there {
		return
	}
	name := string(key)
	if known {
		k.bytes -= sizeOfCached(name, readers)
		k.items -= len(readers)
	}
	if len(readers) == cap(readers) {
		// The new room is in proportion to the list, so that the search for disconnected clients is rare.
		readers = slices.DeleteFunc(readers, isGone)
		readers = slices.Grow(readers, len(readers)/2+1)
		place, _ = slices.BinarySearch(readers, client)
	}
	readers = slices.Insert(readers, place, client)
	if k.readers == nil {
		k.readers = map[string][]uint32{}
	}
	k.readers[name] = readers
	k.bytes += sizeOfCached(name, readers)
	k.items += len(readers)
}

// take removes a key and returns its readers.
func (k *cachedKeys) take(name string) []uint32 {
	readers, known := k.readers[name]
	if known {
		k.bytes -= sizeOfCached(name, readers)
		k.items -= len(readers)
		delete(k.readers, name)
	}
	return readers
}

// takeAny removes any key and returns it with its readers. There must be a key.
func (k *cachedKeys) takeAny() (name string, readers []uint32) {
	for name = range k.readers {
		break
	}
	return name, k.take(name)
}
