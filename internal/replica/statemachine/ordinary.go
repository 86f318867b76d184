package statemachine

// IsOrdinary reports whether an encoded entry is an ordinary write: one that changes only the state of its own tablet, and may be
// applied again after a crash has taken its changes. A new kind is not ordinary until it is listed here.
func IsOrdinary(b []byte) bool {
	if len(b) == 0 {
		return false
	}
	kind := Kind(b[0] &^ headFlags)
	return kind == Write || kind == Expiry || kind == Eviction || kind == SetHistory || b[0] == headKeyspaces
}
