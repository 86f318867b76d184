package eval

// Placed is a View that finds keys in the slot where they are stored, regardless of the layout. Search needs it: while a key moves, Get
// would only look in its old place.
type Placed interface {
	View
	KeyScanner
	// LookIn makes Get look for keys in a slot.
	LookIn(slot uint16)
	// SetTouching says whether Get counts as an access of its key, for eviction.
	SetTouching(on bool)
}
