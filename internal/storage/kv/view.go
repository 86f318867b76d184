package kv

// View reads the state at one version, so that several reads are consistent. It needs no Close, because the store keeps
// no data for it. If a later Write has changed the data, reads return ErrStaleVersion.
type View struct {
	Store   Store
	Version uint64
}

// Get implements Reader.
func (v *View) Get(key []byte) ([]byte, error) { return v.Store.GetAt(v.Version, key) }

// Scan implements Reader.
func (v *View) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return v.Store.ScanAt(v.Version, lower, upper, fn)
}

// Descend implements Reader.
func (v *View) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	return v.Store.DescendAt(v.Version, lower, upper, fn)
}
