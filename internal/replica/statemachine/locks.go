package statemachine

// The views check the locks of a prepared batch at each access, because scripts do not declare their keys. A command that meets one goes on
// with the data from before the batch. Its result is dropped.

// useKey notes that the command uses a key of the selected database.
func (v *view) useKey(key []byte) {
	if v.locks.Has(v.selected, key) {
		v.locked = true
	}
}

// useAll notes that the command concerns all keys.
func (v *view) useAll() { v.locked = v.locked || v.locks != nil }

// useLibraries notes that the command uses the libraries of functions.
func (v *view) useLibraries() { v.locked = v.locked || v.locks != nil && v.locks.Whole }
