// Package residence names the ways in which a store may keep short pairs in memory. The owner of the keys chooses one for each first byte.
// The choice changes only the cost of reads and writes, and never their results.
package residence

// Kind describes the keys with one first byte. Their bytes 1 and 2 should spread them over many groups, as a slot does.
type Kind uint8

const (
	// None is for keys that are never resident.
	None Kind = iota
	// Kept is for keys whose bytes 3 to 6 are a hash. They stay in memory while there is room.
	Kept
	// Passing is like Kept for keys that are rarely read. They leave the memory after their checkpoint.
	Passing
	// Timed is like Passing for keys whose bytes 3 to 10 are a Unix time in milliseconds, big endian.
	Timed
)
