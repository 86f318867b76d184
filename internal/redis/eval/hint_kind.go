package eval

// HintKind is a class of commands with the same rule for merging (package hint).
type HintKind uint8

// The kinds of hints.
const (
	// SetHint stores a string.
	SetHint HintKind = iota + 1
	// DeleteHint deletes a key.
	DeleteHint
	// IncrementHint adds an integer to a string.
	IncrementHint
	// ExpireHint sets the TTL of a key.
	ExpireHint
	// IncrementFieldHint adds an integer to a field of a hash.
	IncrementFieldHint
	// SetFieldsHint stores pairs of fields and values.
	SetFieldsHint
	// EditMembersHint adds members to a set, or removes members or fields.
	EditMembersHint
)
