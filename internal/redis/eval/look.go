package eval

// Looker is a View that tells a read over several tablets whether its keys have changed (package pipeline).
type Looker interface {
	// Applied returns a log index up to which the View has all entries, and so has every later read of a leader. 0 means unknown.
	Applied() uint64
	// Look is like Version, but every write changes the number. If the log does not tell since when the key has been as it is, as for
	// an expired record, the number is above all log indexes. expiring is set for a hash with fields that expire.
	Look(key []byte) (version uint64, expiring bool)
}

// ExpiredVersions is what Look adds to the version of an expired record.
const ExpiredVersions = 1 << 61
