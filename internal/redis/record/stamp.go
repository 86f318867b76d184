package record

// Stamp is a kind of write whose latest time a tablet keeps, for each key of an always-writable keyspace and for each of its fields and
// members (package hint). The numbers are stored.
type Stamp uint8

// The stamps. The latest change of a key or a field is the later one of its two stamps.
const (
	// KeyReplaced: the key got a value that does not depend on the old one, or was deleted.
	KeyReplaced Stamp = iota + 1
	// KeyEdited: the value was changed in place, as by INCR or SADD.
	KeyEdited
	// TTLSet: only the expiry of the key was set or removed.
	TTLSet
	// FieldReplaced: a field or a member was stored or removed.
	FieldReplaced
	// FieldEdited: a field was changed in place, as by HINCRBY.
	FieldEdited
	// DatabaseReplaced: the database was flushed, or exchanged with another one. It counts as KeyReplaced for each key.
	DatabaseReplaced
)

// OfField reports whether the stamp belongs to a field or a member.
func (s Stamp) OfField() bool { return s == FieldReplaced || s == FieldEdited }
