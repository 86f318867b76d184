package kv

// KeyScanner is a Reader that can list keys without reading their values.
type KeyScanner interface {
	// ScanKeys is like Scan, but may leave it to fn to load a value.
	ScanKeys(lower, upper []byte, fn func(key []byte, value *LazyValue) bool) error
}

// LazyValue is a value in a scan of keys. It is valid during the call that gets it.
type LazyValue struct {
	// Len is the length of the value, wherever that lies.
	Len int
	// Bytes is the value if the scan has it at hand. Otherwise it is nil, and Load reads the value.
	Bytes []byte
	Load  func() ([]byte, error)
	// Needless tells of a value that is not at hand that a list of keys does not need it. The owner of the store has said which values
	// these are. The store may not know that of each one.
	Needless bool
	// InTable is set if Bytes lay beside its key in a table, so that the scan could not avoid reading it.
	InTable bool
}

// Get returns the value, and loads it if necessary.
func (v *LazyValue) Get() ([]byte, error) {
	if len(v.Bytes) == v.Len {
		return v.Bytes, nil
	}
	return v.Load()
}

// ScanKeys is like KeyScanner.ScanKeys for any Reader.
func ScanKeys(r Reader, lower, upper []byte, fn func(key []byte, value *LazyValue) bool) error {
	if s, ok := r.(KeyScanner); ok {
		return s.ScanKeys(lower, upper, fn)
	}
	return r.Scan(lower, upper, withValues(fn))
}

// withValues adapts fn to a scan that reads all values.
func withValues(fn func(key []byte, value *LazyValue) bool) func(key, value []byte) bool {
	var v LazyValue
	return func(key, value []byte) bool {
		v.Len, v.Bytes = len(value), value
		return fn(key, &v)
	}
}

// VersionKeyScanner is a Store that can leave out values in ScanAt too.
type VersionKeyScanner interface {
	ScanKeysAt(version uint64, lower, upper []byte, fn func(key []byte, value *LazyValue) bool) error
}

// ScanKeys implements KeyScanner.
func (v *View) ScanKeys(lower, upper []byte, fn func(key []byte, value *LazyValue) bool) error {
	if s, ok := v.Store.(VersionKeyScanner); ok {
		return s.ScanKeysAt(v.Version, lower, upper, fn)
	}
	return v.Scan(lower, upper, withValues(fn))
}
