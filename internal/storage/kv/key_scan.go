package kv

// KeyScanner is a Reader that can leave out values. The owner of the store has told it which ones are needless for a list of keys.
type KeyScanner interface {
	// ScanKeys is like Scan, but may pass nil in place of a needless value.
	ScanKeys(lower, upper []byte, fn func(key, value []byte) bool) error
}

// KeyLister is a Reader that finds keys faster without their values.
type KeyLister interface {
	// ListKeys is like Scan without values.
	ListKeys(lower, upper []byte, fn func(key []byte) bool) error
}

// VersionKeyScanner is a Store that can leave out values in ScanAt too.
type VersionKeyScanner interface {
	ScanKeysAt(version uint64, lower, upper []byte, fn func(key, value []byte) bool) error
}

// ScanKeys implements KeyScanner.
func (v *View) ScanKeys(lower, upper []byte, fn func(key, value []byte) bool) error {
	if s, ok := v.Store.(VersionKeyScanner); ok {
		return s.ScanKeysAt(v.Version, lower, upper, fn)
	}
	return v.Scan(lower, upper, fn)
}
